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

it.each(['during', 'just after'])(
  'a signal %s a backup ends the process only when the program has stored the backup',
  async (when) => {
    const source = `
    import { setTimeout } from 'node:timers/promises'
    import { raft, verifyBackup } from 'rxraft'
    import { memory } from 'rxraft/storage/memory'
    const node = raft({ id: 'a', storage: memory(), machine: { initial: 0, apply: (n) => [n, n] }, handleSignals: true })
    node.connect()
    const stopping = new Promise((resolve) => node.onStop(resolve))
    const keepAlive = setInterval(() => {}, 1000)
    node.onStop(() => clearInterval(keepAlive))
    const signal = () => (process.kill(process.pid, 'SIGTERM'), stopping)
    const chunks = []
    for await (const chunk of node.backup()) {
      if (chunks.push(chunk) === 1 && ${when === 'during'}) await signal()
    }
    if (${when !== 'during'}) await signal()
    await node.stop()
    await setTimeout(1)
    console.log((await verifyBackup(chunks)).server)
    await new Promise(() => {})`
    const child = startNode(['--input-type=module', '--eval', source])
    expect([(await child.exited).code, child.stdout]).toEqual([0, 'a\n'])
  },
)
