import { describe, expect, it } from 'vitest'
import { startNode } from '../../tools/rig/child.ts'

/** The other members never start, so the signal arrives while `call` waits. */
const program = (call: string) => `
  import { setImmediate } from 'node:timers/promises'
  import { raft } from 'rxraft'
  import { memory } from 'rxraft/storage/memory'
  import { network } from 'rxraft/transport/memory'
  const node = raft({
    id: 'a',
    members: ['a', 'b', 'c'],
    machine: { initial: 0, apply: (n) => [n, n] },
    storage: memory(),
    transport: network().join('a'),
    log: false,
    handleSignals: async () => {
      await node.stop({ timeout: 10 })
      await setImmediate()
      console.log('cleaned up')
    },
  })
  node.connect()
  process.kill(process.pid, 'SIGTERM')
  ${call}`

const BUG = `await node.ready().catch(() => { throw new Error('a bug') })`

describe('a signal while the program waits for its cluster', () => {
  it.each([
    ['is no crash at the top level', 'await node.ready()', 0, /^cleaned up\n$/],
    [
      'is no crash in a call with an unknown outcome',
      'await node.promises.seal(5)',
      0,
      /^cleaned up\n$/,
    ],
    ['is no crash in an async function', 'void node.ready()', 0, /^cleaned up\n$/],
    [
      'still rejects the call',
      'await node.ready().catch(({ code }) => console.log(code))',
      0,
      /^stopped\ncleaned up\n$/,
    ],
    ['hides no other error', BUG, 1, /Error: a bug/],
    [
      "leaves other errors to the program's own listener",
      `process.once('uncaughtException', ({ message }) => console.log(message)); ${BUG}`,
      0,
      /^a bug\ncleaned up\n$/,
    ],
  ])('%s', async (_, call, code, output) => {
    const child = startNode(['--input-type=module', '--eval', program(call)])
    const exit = await child.exited
    expect(child.output()).toMatch(output)
    expect(exit.code).toBe(code)
  })
})
