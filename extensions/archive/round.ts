// A leader keeps no record of its own: each round begins with a listing, so any leader continues where another ended.
import { firstValueFrom } from 'rxjs'
import { messageOf, type Index, type RaftNode } from 'rxraft'
import type { ArchiveRecord } from 'rxraft/internal'
import { catalogOf, isAhead, isWhole, lineageOf, nextLineage, type Listed } from './catalog.ts'
import { BACKUPS } from './keys.ts'
import { expired } from './retention.ts'
import { nameOf, type ArchiveTarget } from './targets/target.ts'
import { upload } from './upload.ts'

/** A backup that `archive` has stored. */
export interface StoredBackup {
  readonly kind: 'backup'
  /** The identity of the cluster. Each restore begins a new lineage. */
  readonly lineage: string
  /** The last entry in it. */
  readonly index: Index
  /** Milliseconds since 1970. It has every write that was acknowledged before. */
  readonly time: number
  /** Its size after compression. */
  readonly bytes: number
}

export interface Round {
  readonly node: Pick<RaftNode<never, unknown>, 'status$' | 'readIndex' | 'backup' | 'tools'>
  readonly target: ArchiveTarget
  readonly backupEvery: number
  readonly keepFor: number
  readonly signal: AbortSignal
  readonly onKnown: (known: Partial<ArchiveRecord>) => void
  readonly onStored: (backup: StoredBackup) => void
}

/** Takes a backup if one is due, and deletes the expired ones. Resolves with the time at which the next is due. */
export async function runRound(round: Round): Promise<number> {
  const { node, target, backupEvery, signal, onKnown } = round
  const { lineage, backups, committed, time } = await survey(round)
  const newest = backups.findLast(isWhole)
  const isCurrent = newest?.index === committed
  // A time in the future comes from a wrong clock, and must not put off the next backup.
  const isRecent = newest !== undefined && newest.time <= time && time < newest.time + backupEvery
  if (newest !== undefined) {
    const completeAt = isCurrent ? time : Math.min(time, newest.time)
    onKnown({ index: newest.index, time: newest.time, completeAt })
  }
  // Expired backups go first, so that a full target gets room again.
  await prune(round, backups, time)
  if (isRecent) return newest.time + backupEvery
  if (isCurrent) return time + backupEvery
  const begun = Date.now()
  const { index, bytes } = await upload(target, node.backup({ signal }), { lineage, time: begun })
  onKnown({ index, time: begun, completeAt: begun })
  round.onStored({ kind: 'backup', lineage, index, time: begun, bytes })
  return begun + backupEvery
}

async function survey({ node, target }: Round) {
  const identity = (await firstValueFrom(node.status$)).identity.id
  if (identity === undefined) throw new Error('the cluster has no identity yet')
  const all = catalogOf(await target.list(BACKUPS + identity))
  const time = Date.now()
  // This follows the listing, so it covers each backup of this history, also one of a later leader.
  const committed = await firstValueFrom(node.readIndex())
  const lineage = lineageOf(identity, all)
  const backups = all.filter((it) => it.lineage === lineage)
  if (!isAhead(backups, committed)) return { lineage, backups, committed, time }
  const next = nextLineage(lineage)
  node.tools.report(
    'archive-branched',
    `${nameOf(target)} has a backup of entry ${backups.at(-1)!.index}, but this cluster ends at ${committed}: ` +
      `it runs on copied or older directories. Its backups go to the new lineage ${next}, and those of ${lineage} stay`,
  )
  return { lineage: next, backups: [], committed, time }
}

/** A key that may not delete must not prevent backups. */
async function prune(round: Round, backups: readonly Listed[], now: number): Promise<void> {
  const { node, target, keepFor, signal } = round
  try {
    // The last part goes first, so that an interruption leaves an unfinished backup, and no broken one.
    for (const { parts } of expired(backups, now - keepFor))
      for (const { key } of parts.toReversed()) await target.delete(key)
  } catch (error) {
    signal.throwIfAborted()
    node.tools.report(
      'archive-not-pruned',
      `old backups stay in ${nameOf(target)}: ${messageOf(error)}. Allow deletes, or set \`keepFor\` to Infinity`,
    )
  }
}
