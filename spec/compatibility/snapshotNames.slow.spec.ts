import { copyFileSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { sqlite, type Database } from 'rxraft/machine/sqlite'
import { replica } from 'rxraft/replica'
import { expect, it } from 'vitest'
import { counter, kept, newDirectory } from '../extensions/replica/support.ts'
import * as present from '../../tools/rig/library.ts'
import { frozen } from '../support/frozen.ts'

const small = { segmentSize: 1 << 14 }
const snapshotsIn = (directory: string) =>
  readdirSync(directory).filter((name) => name.startsWith('snapshot-'))
const endingsIn = (directory: string) =>
  snapshotsIn(directory)
    .map((name) => name.split('.').at(-1))
    .join()

/** Adds 1 in a command that fills a segment, takes a snapshot, and stops. */
async function count({ raft, file }: typeof present, directory: string, level?: number) {
  const machine = { initial: 0, apply: (n: number, _: string) => [n + 1, n + 1] as const }
  const node = raft({
    id: 'a',
    machine,
    storage: file(directory, small),
    snapshotTailBytes: 0,
    log: false,
    ...(raft === present.raft && { holdLevel: true }),
  })
  node.connect()
  try {
    const sum = await node.apply('x'.repeat(20_000))
    if (level !== undefined) await node.promises.seal(level)
    await node.promises.snapshot()
    return sum
  } finally {
    await node.stop()
  }
}

it('snapshots keep the name that 0.5 gave them, until the seal of level 5', async () => {
  const { directory } = await frozen('0.5', 'snapshot', (old) => count(old.library, old.directory))
  expect([await count(present, directory), endingsIn(directory)]).toEqual([2, 'snap'])
  expect([await count(present, directory, 5), endingsIn(directory)]).toEqual([3, 'state'])
  expect(await count(present, directory)).toBe(4)
})

it('a copy with one snapshot under both names starts', async () => {
  const directory = newDirectory()
  await count(present, directory)
  const path = join(directory, snapshotsIn(directory)[0]!)
  copyFileSync(path, path.replace(/state$/, 'snap'))
  expect([await count(present, directory), endingsIn(directory)]).toEqual([2, 'state'])
})

it.each(['reducer', 'database'])('a %s keeps no received snapshot as *.snap', async (kind) => {
  const directory = newDirectory()
  const database = () =>
    sqlite(join(directory, 'app.db'), { apply: (_: Database, by: number) => by })
  const options = {
    directory,
    sameHost: true,
    file: small,
    snapshotTailBytes: 0,
    log: false as const,
  }
  const start = () =>
    kept(replica({ ...options, machine: kind === 'reducer' ? (counter as never) : database() }))
  const first = await start()
  await first.apply(1)
  await first.promises.snapshot()
  await start()
  await expect.poll(() => endingsIn(join(directory, 'replica-2'))).toBe('state')
})
