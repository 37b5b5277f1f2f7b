import { buffer } from 'node:stream/consumers'
import { raft, restoreCluster, verifyBackup, type ApplyContext, type Storage } from 'rxraft'
import { sqlite } from 'rxraft/machine/sqlite'
import { memory } from 'rxraft/storage/memory'
import { describe, expect, it, onTestFinished } from 'vitest'
import { BackupReader, BackupWriter } from '../../../node/backup/format.ts'
import { temporaryPath } from '../../adapters/machine/support.ts'

const TIME = 1_000_000

const reducer = () => ({
  initial: 0,
  clock: true,
  apply: (state: number, _: null, { now }: ApplyContext) => [state, now] as const,
})
const database = (path: string) => sqlite(path, { apply: (_db, _: null, { now }) => now })

function start(machine: object, storage: Storage, now: number) {
  const node = raft({
    ...{ id: 'a', machine: machine as ReturnType<typeof reducer>, storage, now: () => now },
    log: false as const,
  })
  node.connect()
  onTestFinished(() => node.stop())
  return node
}

async function backupAt(machine: object, now: number): Promise<Uint8Array> {
  const node = start(machine, memory(), now)
  await node.apply(null)
  return buffer(node.backup())
}

async function restored(backup: Uint8Array | Uint8Array[]): Promise<Storage> {
  const storage = memory()
  await restoreCluster(storage, { backup })
  return storage
}

describe.each([
  ['a reducer', reducer],
  ['SQLite', database],
])('the time of %s, on a host whose clock is behind', (_, machineAt) => {
  it('stands still after a restore, a restart, and a restore of that cluster', async () => {
    const storage = await restored(await backupAt(machineAt(temporaryPath()), TIME))
    const path = temporaryPath()
    const idle = start(machineAt(path), storage, TIME - 30_000)
    await idle.ready()
    const backup = await buffer(idle.backup())
    await idle.stop({ snapshot: true })
    expect(await start(machineAt(path), storage, TIME - 30_000).apply(null)).toBe(TIME)
    const second = start(machineAt(temporaryPath()), await restored(backup), TIME - 30_000)
    expect(await second.apply(null)).toBe(TIME)
  })

  it('follows a clock that is over a minute behind, as in a running cluster', async () => {
    const storage = await restored(await backupAt(machineAt(temporaryPath()), TIME))
    expect(await start(machineAt(temporaryPath()), storage, 5).apply(null)).toBe(5)
  })
})

it("a reducer's backup of an earlier release continues at the time when it was taken", async () => {
  const backup = await backupAt(reducer(), TIME)
  const header = { ...(await verifyBackup(backup)) }
  delete header.seal
  delete header.now
  const [reader, writer] = [new BackupReader(backup, {}), new BackupWriter()]
  const createdAt = new Date(TIME + 1).toISOString()
  const earlier = [writer.firstLine(2), writer.header({ ...header, createdAt })]
  await reader.header()
  for await (const body of reader.bodies()) earlier.push(writer.frame(body))
  const storage = await restored([...earlier, writer.end()])
  expect(await start(reducer(), storage, TIME - 30_000).apply(null)).toBe(TIME + 1)
})
