import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { combine, ConfigError, optionCheck, raft } from 'rxraft'
import { connect } from 'rxraft/client'
import { query } from 'rxraft/operators'
import { file } from 'rxraft/storage/file'
import { cluster } from 'rxraft/testing'
import { tcp } from 'rxraft/transport/tcp'
import { firstValueFrom } from 'rxjs'

const machine = {
  initial: 0,
  apply: (n: number, by: number) => [n + by, n + by] as const,
  query: (n: number, _query: null) => n,
}
const peer = { id: 'a', cluster: 'shop', listen: '127.0.0.1:7001', peers: {} }

let warnings: string[]
beforeEach(() => {
  warnings = []
  vi.spyOn(console, 'warn').mockImplementation((line: string) => void warnings.push(line))
})
afterEach(() => vi.restoreAllMocks())

const calls: [call: string, option: string, advice: string, run: (more: object) => unknown][] = [
  [
    'raft',
    'electiontimeout',
    'write electionTimeout',
    (more) => raft({ id: 'a', machine, ...more }),
  ],
  ['raft', 'stroage', 'write storage', (more) => raft({ id: 'a', machine, ...more })],
  ['raft', 'secret', 'give secret to tcp', (more) => raft({ id: 'a', machine, ...more })],
  ['tcp', 'port', 'write listen', (more) => tcp({ ...peer, ...more })],
  ['file', 'segment_size', 'write segmentSize', (more) => file('data', more)],
  ['cluster', 'crash', 'write crash$', (more) => cluster(3, more)],
  [
    'connect',
    'timeoutMs',
    'write timeout',
    (more) => connect({ servers: [peer.listen], cluster: 'shop', ...more }).close(),
  ],
]

it.each(calls)('%s warns once of %s', (call, option, advice, run) => {
  run({ [option]: 1 })
  run({ [option]: 1 })
  expect(warnings).toEqual([`rxraft: ${call} ignores the option "${option}": ${advice}`])
})

it.each(calls)('%s refuses %s under strict', (_call, option, advice, run) => {
  expect(() => run({ [option]: 1, strict: true })).toThrow(advice)
})

it('lists the options if none is like the unknown one', () => {
  combine({ machine }, { constructor: 1 } as object)
  expect(warnings).toEqual([expect.stringContaining('it has main, since, upgrades')])
})

it('checks the methods of a node, which still work', async () => {
  const node = raft({ id: 'a', machine })
  node.connect()
  expect(await node.apply(2, { timeOut: 1 } as object)).toBe(2)
  expect(await firstValueFrom(query(node, { concurrency: 2 })([null]))).toBe(2)
  await node.stop()
  expect(warnings).toEqual(['rxraft: node.apply ignores the option "timeOut": write timeout'])
  const strict = raft({ id: 'a', machine, strict: true })
  expect(() => strict.follow({ from: 1 } as object)).toThrow(ConfigError)
})

it('says nothing of an option without a value, and little of data in the place of options', () => {
  const check = optionCheck({ bucket: 'region' })
  check('bucket', { other: undefined }, true)
  for (let i = 0; i < 1_000; i++) check('bucket', { [`key${i}`]: i })
  expect(warnings).toHaveLength(100)
})
