import { InvalidBackup, type Index } from 'rxraft'
import type { Batch } from '../../../lib/protocol/batch.ts'
import { membersIn } from '../../../lib/protocol/members.ts'
import type { SegmentName } from '../keys.ts'
import { isDamage } from '../parts.ts'
import { cut, hashOf, readSegment, type Segment } from '../segments.ts'
import { nameOf } from '../targets/target.ts'
import { PointUnreachable } from './pointUnreachable.ts'
import type { Timeline } from './timeline.ts'
import { stamper, type Stamped } from './times.ts'

/** The entries of a segment that no earlier one has. */
export interface Stretch extends Segment {
  readonly batches: readonly Stamped[]
  readonly last: Index
}

/**
 * Yields each entry after an index once, up to the end of the archive. Throws `PointUnreachable` where the entries are
 * missing or damaged, or of two histories. Two leaders can ship the same entries, so segments may overlap.
 */
export async function* readLog(timeline: Timeline, after: Index): AsyncGenerator<Stretch> {
  const names = timeline.segments.filter(({ last }) => last > after)
  const ahead = new Map<SegmentName, Segment | InvalidBackup>()
  const read = async (name: SegmentName) =>
    ahead.get(name) ?? ahead.set(name, await orDamage(timeline, name)).get(name)!
  const hashes = new Map<string, number>()
  const stamp = stamper()
  let damage: InvalidBackup | undefined
  let end = after
  for (const [i, name] of names.entries()) {
    const { first, last } = name
    if (first > end + 1) break
    const segment = await read(name)
    ahead.delete(name)
    if (segment instanceof InvalidBackup) {
      if (last > end) damage ??= segment
      continue
    }
    const { previous } = segment
    if (
      previous &&
      (hashes.get(`${previous.first} ${first - 1}`) ?? previous.hash) !== previous.hash
    )
      throw twoHistories(timeline, first)
    hashes.set(`${first} ${last}`, hashOf(segment.batches))
    for (let j = i + 1; j < names.length && names[j]!.first <= last; j++) {
      const other = await read(names[j]!)
      const shared = [names[j]!.first, Math.min(last, names[j]!.last)] as const
      const hash = ({ batches }: Segment): number => hashOf(cut(batches, ...shared))
      if (!(other instanceof InvalidBackup) && hash(other) !== hash(segment))
        throw twoHistories(timeline, shared[0])
    }
    if (last <= end) continue
    yield { ...segment, batches: cut(segment.batches.map(stamp), end + 1, last), last }
    end = last
    damage = undefined
  }
  if (end >= timeline.end.index) return
  throw damage ? new PointUnreachable('damaged', damage.message) : gapAfter(timeline, end)
}

export const withMembers = (batch: Batch) =>
  batch.kind === 'members' ? { ...batch, members: membersIn(batch) } : batch

const orDamage = ({ target }: Timeline, name: SegmentName): Promise<Segment | InvalidBackup> =>
  readSegment(target, name).catch((error: unknown) => {
    if (isDamage(error)) return error
    throw error
  })

const twoHistories = ({ target }: Timeline, index: Index): PointUnreachable =>
  new PointUnreachable(
    'ambiguous',
    `${nameOf(target)} has two histories from entry ${index} on: a copy of the cluster has used it too`,
  )

function gapAfter({ target, backups }: Timeline, end: Index): PointUnreachable {
  const next = backups.find(({ index }) => index > end)
  const resumption = next ? `, and goes on with the backup at index ${next.index}` : ''
  return new PointUnreachable('missing', `${nameOf(target)} lacks entry ${end + 1}${resumption}`)
}
