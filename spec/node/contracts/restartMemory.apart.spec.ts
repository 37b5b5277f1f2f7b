import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { lastValueFrom } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import { raft } from 'rxraft'
import { file } from 'rxraft/storage/file'
import { liveBufferBytes } from '../../support/memory.ts'

const MIB = 2 ** 20

it('a node frees the log that it has loaded, once a snapshot covers it', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-restart-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const start = () => {
    const node = raft({
      id: 'a',
      machine: { initial: 0, apply: (count: number, _: Uint8Array) => [count + 1, 0] as const },
      storage: file(directory, { segmentSize: MIB }),
      slabBytes: MIB,
      snapshotTailBytes: 0,
    })
    node.restored$.subscribe()
    node.connect()
    return node
  }
  const fill = async () => {
    const node = start()
    for (let i = 0; i < 32; i++) await node.apply(new Uint8Array(MIB / 2))
    await node.stop()
  }
  await fill()
  const before = liveBufferBytes()

  const node = start()
  await node.apply(new Uint8Array())
  await lastValueFrom(node.snapshot())
  await node.apply(new Uint8Array())
  const kept = liveBufferBytes() - before
  await node.stop()
  expect(kept).toBeLessThan(8 * MIB)
})
