import { messageOf, type RaftNode } from 'rxraft'
import { isWhole, type Listed } from '../catalog.ts'
import { nameOf } from '../targets/target.ts'
import { expired } from './retention.ts'
import type { Stored } from './stored.ts'
import { pruneLog } from './storedLog.ts'
import { survey, type Surveying } from './survey.ts'
import { upload } from './upload.ts'

/** What a process knows beyond one term. */
export interface Memory {
  lineage?: string
  /** Its code may be new, and no code can replay the log across an edit. So it takes a backup when it first leads. */
  hasBackup?: true
  /** When it last took a backup for the sake of a gap. */
  bridgedAt?: number
}

export interface Round extends Surveying {
  readonly node: Surveying['node'] & Pick<RaftNode<never, unknown>, 'backup'>
  readonly backupEvery: number
  readonly keepFor: number
  readonly memory: Memory
  readonly onStored: (stored: Stored) => void
}

/** Gaps that keep coming must not fill the target with backups. */
const BRIDGES_PER_INTERVAL = 10

/** When a gap may have its backup. */
export const bridgeDue = ({ bridgedAt = -Infinity }: Memory, backupEvery: number): number =>
  bridgedAt > Date.now() ? 0 : bridgedAt + backupEvery / BRIDGES_PER_INTERVAL

/** Takes a backup if one is due, and deletes the expired ones. Resolves with the time at which the next is due. */
export async function runRound(round: Round): Promise<number> {
  const { node, target, backupEvery, signal, shipper, memory } = round
  const { lineage, backups, committed } = await survey(round)
  const time = Date.now()
  const newest = backups.findLast(isWhole)
  shipper.onBackupKnown(newest)
  // Expired backups go first, so that a full target gets room again.
  await prune(round, backups, time)
  const bridges = shipper.needsBackup && time >= bridgeDue(memory, backupEvery)
  if (newest !== undefined && memory.hasBackup && !bridges) {
    // A time in the future comes from a wrong clock, and must not put off the next backup.
    if (newest.time <= time && time < newest.time + backupEvery) return newest.time + backupEvery
    if (newest.index === committed) return time + backupEvery
  }
  const origin = { lineage, time: Date.now() }
  const { index, bytes } = await upload(
    target,
    node.backup({ signal, asBase: true }),
    origin,
    (at) => shipper.onBackupBegun({ index: at, time: origin.time }),
  )
  if (bridges && newest !== undefined) memory.bridgedAt = origin.time
  memory.hasBackup = true
  shipper.onBackupKnown({ index, time: origin.time })
  round.onStored({ kind: 'backup', ...origin, index, bytes })
  return origin.time + backupEvery
}

/** A key that may not delete must not prevent backups. */
async function prune(round: Round, backups: readonly Listed[], now: number): Promise<void> {
  const { node, target, keepFor, signal } = round
  const gone = expired(backups, now - keepFor)
  const oldest = backups.find((it) => isWhole(it) && !gone.includes(it))
  try {
    // The last part goes first, so that an interruption leaves an unfinished backup, and no broken one.
    for (const { parts } of gone) for (const { key } of parts.toReversed()) await target.delete(key)
    if (oldest && gone.length > 0) await pruneLog(target, oldest.lineage, oldest.index)
  } catch (error) {
    signal.throwIfAborted()
    node.tools.report(
      'archive-not-pruned',
      `old backups stay in ${nameOf(target)}: ${messageOf(error)}. Allow deletes, or set \`keepFor\` to Infinity`,
    )
  }
}
