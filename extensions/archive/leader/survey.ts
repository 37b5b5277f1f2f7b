// A leader keeps no record of its own: it lists the target, so any leader continues where another ended.
import { firstValueFrom } from 'rxjs'
import type { Index, RaftNode } from 'rxraft'
import { logTapOf } from '../../../node/backup/logTap.ts'
import { catalogOf, isWhole, lineageOf, nextLineage, type Listed } from '../catalog.ts'
import { BACKUPS, ENCRYPTED, type SegmentName } from '../keys.ts'
import { hashOf, readSegment, type Link } from '../segments.ts'
import { nameOf, type ArchiveTarget } from '../targets/target.ts'
import type { End, Shipper } from './shipper.ts'
import { lastConnected, recentSegments } from './storedLog.ts'

export interface Surveying {
  readonly node: Pick<RaftNode<never, unknown>, 'status$' | 'readIndex' | 'tools'>
  readonly target: ArchiveTarget
  readonly signal: AbortSignal
  readonly shipper: Shipper
  /** What outlasts a term. A new lineage shows in the target only with its first backup. */
  readonly memory: { lineage?: string }
}

interface Survey {
  readonly lineage: string
  readonly backups: readonly Listed[]
  readonly committed: Index
}

/** Finds the lineage that this cluster continues, and tells the shipper where its log ends. */
export async function survey(context: Surveying): Promise<Survey> {
  const { node, target, shipper, memory } = context
  const identity = (await firstValueFrom(node.status$)).identity.id
  if (identity === undefined) throw new Error('the cluster has no identity yet')
  const all = catalogOf(await target.list(BACKUPS + identity))
  const lineage = lineageOf(identity, [...all.map((it) => it.lineage), memory.lineage ?? ''])
  const backups = all.filter((it) => it.lineage === lineage)
  const base = backups.findLast(isWhole)
  const isNew = shipper.lineage !== lineage
  const segments = isNew && base ? await recentSegments(target, lineage, base.index) : []
  // This follows the listings, so it covers each object of this history, also one of a later leader.
  const committed = await firstValueFrom(node.readIndex())
  const stored = segments.reduce((a, { last }) => Math.max(a, last), backups.at(-1)?.index ?? 0)
  if (stored > committed)
    return branch(
      context,
      lineage,
      committed,
      `entry ${stored}, but this cluster ends at ${committed}`,
    )
  const last = base && lastConnected(segments, base.index)
  const link = last && (await linkTo(context, last))
  if (link === 'differs')
    return branch(
      context,
      lineage,
      committed,
      `other entries up to ${last!.last} than this cluster`,
    )
  if (isNew) {
    const start = last || !base ? base : await firstWithLog(node, backups, base)
    shipper.begin(lineage, start && endOf(start, last, link))
  }
  return { lineage, backups, committed }
}

/** A log without a segment begins as early as this node allows, so that the states before the newest backup are not lost. */
async function firstWithLog(
  node: Surveying['node'],
  backups: readonly Listed[],
  newest: Listed,
): Promise<Listed> {
  for (const backup of backups.filter((it) => isWhole(it) && it.index < newest.index)) {
    const next = backup.index + 1
    if (await firstValueFrom(logTapOf(node).read(next, next, Infinity))) return backup
  }
  return newest
}

const endOf = (base: Listed, last: SegmentName | undefined, link: Link | undefined): End =>
  last
    ? { index: last.last, time: last.time, link, since: 0 }
    : { index: base.index, time: base.time, since: 0 }

/** Compares a segment with the own log, as far as the node still has those entries and may read the object. */
async function linkTo(
  { node, target, signal }: Surveying,
  name: SegmentName,
): Promise<Link | 'differs' | undefined> {
  const { key, first, last, term } = name
  const own = await firstValueFrom(logTapOf(node).read(first, last, Infinity))
  if (own === null) return undefined
  if (own.batches.at(-1)!.term !== term) return 'differs'
  const hash = hashOf(own.batches)
  const stored = key.endsWith(ENCRYPTED)
    ? undefined
    : await readSegment(target, name).catch(() => signal.throwIfAborted())
  return stored && hashOf(stored.batches) !== hash ? 'differs' : { first, hash }
}

/** The target proves another history: the directories were copied or rolled back. */
function branch(context: Surveying, old: string, committed: Index, proof: string): Survey {
  const lineage = (context.memory.lineage = nextLineage(old))
  context.node.tools.report(
    'archive-branched',
    `${nameOf(context.target)} has ${proof}: it runs on copied or older directories. ` +
      `Its backups go to the new lineage ${lineage}, and those of ${old} stay`,
  )
  context.shipper.begin(lineage, undefined)
  return { lineage, backups: [], committed }
}
