import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { afterAll, expect, it } from 'vitest'
import { bundleCode } from '../../../tools/rig/bundle.ts'

const directory = mkdtempSync(join(tmpdir(), 'rxraft-'))
afterAll(() => rmSync(directory, { recursive: true }))

const program = await bundleCode(
  `import { parentPort, workerData } from 'node:worker_threads'
  import { raft } from './node/main.ts'
  import { memory } from './adapters/storage/memory.ts'
  const codes = []
  const handleSignals = workerData === 'a function' ? (node) => node.stop() : workerData
  const machine = { initial: 0, apply: () => [0, 0] }
  raft({ id: 'a', storage: memory(), machine, handleSignals, log: ({ code }) => codes.push(code) }).connect().unsubscribe()
  parentPort.postMessage(codes.includes('signals-in-thread'))`,
  join(directory, 'thread.mjs'),
)

it.each([
  [true, true],
  ['a function', true],
  [false, false],
  [undefined, false],
])('a node in a worker thread whose handleSignals is %s warns: %s', async (workerData, warns) => {
  expect(await once(new Worker(program, { workerData }), 'message')).toEqual([warns])
})

it('a node in the main thread handles signals without a warning', () => {
  const codes: string[] = []
  const machine = { initial: 0, apply: () => [0, 0] as const }
  raft({
    id: 'a',
    machine,
    handleSignals: true,
    log: ({ code }) => codes.push(code),
    storage: memory(),
  })
    .connect()
    .unsubscribe()
  expect(codes).not.toContain('signals-in-thread')
})
