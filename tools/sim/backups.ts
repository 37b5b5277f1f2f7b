import { memory, memoryDisk, type MemoryDisk } from '../../adapters/storage/memory.ts'
import type { Index, Millis, NodeId } from '../../lib/protocol/types.ts'
import { verifyBackup } from '../../node/backup/format.ts'
import { restoreCluster } from '../../node/backup/restoreCluster.ts'
import type { SimulatedDisk } from '../simulator/disk/simulatedDisk.ts'
import { messageOf } from '../simulator/recorder.ts'
import type { ClusterRun } from '../simulator/application/clusterRun.ts'
import { copyHandled, type Handled } from '../simulator/application/consumers.ts'
import type { Running } from '../simulator/application/stage.ts'

export interface Backup {
  readonly chunks: readonly Uint8Array[]
  /** Its last entry. */
  readonly index: Index
  /** What the consumers had handled when it was complete. A restored cluster owes the rest. */
  readonly handled: Handled
}

/** Takes backups at any server, and reads them slowly. */
export class Backups {
  readonly taken: Backup[] = []

  constructor(readonly run: ClusterRun) {}

  start(): void {
    const { stage } = this.run
    stage.repeat(800, () => stage.atAny((at) => void this.take(at)))
  }

  /** Never settles if the server crashes meanwhile. */
  async take(at: Running): Promise<void> {
    const { stage, callers, consumers } = this.run
    const { acknowledged } = callers
    const chunks = await this.#read(at).catch(() => undefined)
    if (chunks === undefined || !stage.isUp(at)) return
    const handled = copyHandled(consumers!.handled)
    try {
      const { index } = await verifyBackup(chunks)
      if (index < acknowledged) throw new Error(`it ends at ${index}, before entry ${acknowledged}`)
      stage.act('backup', `of entry ${index} at ${at.id}`)
      this.taken.push({ chunks, index, handled })
    } catch (error) {
      stage.demand(false, 'backups are whole', () => `at ${at.id}: ${messageOf(error)}`)
    }
  }

  async #read({ node, server }: Running): Promise<Uint8Array[]> {
    const chunks: Uint8Array[] = []
    for await (const chunk of node.backup({ timeout: 400 })) {
      chunks.push(chunk.slice())
      const pause = 30 * this.run.stage.chance.next() ** 3
      await new Promise<void>((resolve) => server.clock.after(pause, resolve))
    }
    return chunks
  }
}

/** Before any real backup, so that its `createdAt` has no effect on the new indexes. */
const RESTORE_TIME: Millis = Date.UTC(2025, 0, 2)

/** Restores a backup for each member. */
export async function restoreDisks(
  { chunks }: Backup,
  members: readonly NodeId[],
): Promise<ReadonlyMap<NodeId, MemoryDisk>> {
  const disks = new Map(members.map((id) => [id, memoryDisk()]))
  for (const [id, disk] of disks) {
    const options = { backup: chunks, id, members, at: new Date(RESTORE_TIME) }
    await atRestoreTime(() => restoreCluster(memory(disk), options))
  }
  return disks
}

/** A restore takes its indexes from the wall clock, and a seed has to make the same run on every day. */
function atRestoreTime<T>(call: () => T): T {
  const RealDate = Date
  globalThis.Date = class extends RealDate {
    constructor(time: number | string | Date = RESTORE_TIME) {
      super(time)
    }
  } as DateConstructor
  try {
    return call()
  } finally {
    globalThis.Date = RealDate
  }
}

export function copyDisk(from: MemoryDisk, to: SimulatedDisk): void {
  const { term, vote, identity } = from.read()
  const snapshot = from.snapshot!
  const reset = { index: snapshot.mark.index, term: snapshot.mark.term }
  to.image.store(snapshot)
  to.preload({ type: 'save', sequence: 0, term, vote, batches: [], reset, identity: identity! })
}
