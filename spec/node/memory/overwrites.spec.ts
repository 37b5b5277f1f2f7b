import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { compile } from '../../../tools/rig/bundle.ts'
import { Child } from '../../../tools/rig/child.ts'
import { freePorts } from '../../../tools/rig/ports.ts'
import { temporaryDirectories } from '../../adapters/storage/directories.ts'
import { LONG } from '../../support/releaseTier.ts'
import type { Setup } from './overwriteProcess.ts'

const temporary = temporaryDirectories()

/** Returns a function that starts the voter `a` or the learner `b` with a heap of so many MiB. */
async function servers(kind: Setup['kind'], grows: boolean, rowsPerCommand = 10) {
  const root = temporary()
  const [a, b] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`)
  const program = compile('spec/node/memory/overwriteProcess.ts', { rxraft: 'sources' })
  return (id: Setup['id'], heap: number) => {
    const peers = { a: a!, b: b! }
    const setup: Setup = { id, directory: join(root, id), peers, kind, grows, rowsPerCommand }
    const line = [process.execPath, `--max-old-space-size=${heap}`, program, JSON.stringify(setup)]
    // A crash must leave no core dump.
    const child = new Child('sh', ['-c', 'ulimit -c 0 && exec "$@"', 'sh', ...line])
    onTestFinished(async () => void (await child.end()))
    child.process.stdin!.on('error', () => undefined)
    let answers = 0
    return (...orders: string[]): Promise<string> => {
      child.process.stdin!.write(`${orders.join('\n')}\n`)
      return child.line((answers += orders.length) - 1)
    }
  }
}

describe('a server with 60 MB of rows in a heap of 128 MiB survives that they are all replaced', () => {
  const cases = [
    ['table', 'snapshot', false, 'whole'],
    ['table', 'snapshot', true, 'whole'],
    ['Map', 'snapshot', true, 'whole'],
    ['Map', 'snapshot', false, 'whole'],
    ['object', 'snapshot', true, 'whole'],
    ['object', 'snapshot', false, 'whole'],
    ['table', 'comparison', false, 'whole'],
    ['Map', 'comparison', true, 'whole'],
    ['table', 'backup', true, 'no-space'],
    ['object', 'backup', false, 'no-space'],
  ] as const
  for (const [i, [kind, reader, grows, outcome]] of cases.entries())
    it(`in a ${kind}, during a ${reader}, with grows: ${grows}`, i ? LONG : {}, async () => {
      const a = (await servers(kind, grows))('a', 128)
      expect(await a('write', reader, 'write', 'write', 'outcome')).toBe(outcome)
      expect(await a('round')).toBe('3')
    })

  for (const [reader, outcome] of [
    ['snapshot', 'whole'],
    ['backup', 'no-space'],
  ] as const)
    it(`by commands of 6 MB each, during a ${reader}`, LONG, async () => {
      const a = (await servers('table', false, 120))('a', 128)
      expect(await a('write', reader, 'write', 'write', 'outcome')).toBe(outcome)
      expect(await a('round')).toBe('3')
    })

  it('by its leader, during its own snapshot', LONG, async () => {
    const start = await servers('table', false)
    const [a, b] = [start('a', 512), start('b', 128)]
    await a('admit', 'write')
    await b('round', 'snapshot')
    await a('write', 'write')
    expect(await b('outcome')).toBe('whole')
    expect(await b('round')).toBe('3')
  })
})

describe('a backup keeps its state for a slow reader while the heap has room', () => {
  it('for its rows', LONG, async () => {
    const a = (await servers('table', true))('a', 256)
    expect(await a('write', 'backup', 'write', 'write', 'write', 'outcome')).toBe('whole')
  })

  it('after the end of a snapshot', LONG, async () => {
    const a = (await servers('table', true))('a', 256)
    const orders = ['write', 'backup', 'write', 'snapshot', 'write', 'write', 'outcome']
    expect(await a(...orders)).toBe('whole')
  })
})
