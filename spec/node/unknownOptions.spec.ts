import { expect, it } from 'vitest'
import { combine, ConfigError, raft } from 'rxraft'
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

it.each(calls)('%s refuses %s, and names the right option', (call, option, advice, run) => {
  expect(() => run({ [option]: 1 })).toThrow(ConfigError)
  expect(() => run({ [option]: 1 })).toThrow(
    `an option of ${call} is "${option}": it should be a known one: ${advice}`,
  )
})

it('lists the options if none is like the unknown one', () => {
  expect(() => combine({ machine }, { constructor: 1 } as object)).toThrow(
    'remove it, or write one of main, since, upgrades',
  )
})

it('a method with an unknown option has no effect', async () => {
  const node = raft({ id: 'a', machine })
  node.connect()
  await expect(node.apply(2, { timeOut: 1 } as object)).rejects.toThrow('write timeout')
  expect(await firstValueFrom(query(node, { concurrency: 2 })([null]))).toBe(0)
  expect(() => node.follow({ from: 1 } as object)).toThrow('write after')
  await node.stop()
})

it('accepts an unknown option without a value', () => {
  expect(() => file('data', { other: undefined } as object)).not.toThrow()
})
