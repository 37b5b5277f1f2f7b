import type { Index } from 'rxraft'
import { readBackupHeader } from '../../../node/backup/format.ts'
import type { BackupHeader } from '../../../node/backup/types.ts'
import { checkFormat, finishedBackups } from '../backupsIn.ts'
import type { Listed } from '../catalog.ts'
import { logOf, segmentsIn, type SegmentName } from '../keys.ts'
import { bytesOf, isDamage } from '../parts.ts'
import type { ArchiveTarget } from '../targets/target.ts'
import type { ArchivePoint } from './pointUnreachable.ts'

/** What the names of one lineage say. */
export interface Timeline {
  readonly target: ArchiveTarget
  readonly lineage: string
  /** At least one, with the newest last. */
  readonly backups: readonly Listed[]
  /** Those after the oldest backup, in the order of their first entries. */
  readonly segments: readonly SegmentName[]
  /** The newest point. */
  readonly end: ArchivePoint
}

export async function timelineOf(target: ArchiveTarget, wanted?: string): Promise<Timeline> {
  const backups = await finishedBackups(target, wanted)
  const { lineage, index: oldest } = backups[0]!
  const keys = await target.list(logOf(lineage))
  checkFormat(target, keys)
  const segments = segmentsIn(keys).filter(({ last, isDraft }) => last > oldest && !isDraft)
  const ends = [backups.at(-1)!, ...segments].map(pointOf)
  const end = ends.reduce((a, b) => (b.index > a.index ? b : a))
  return { target, lineage, backups, segments, end }
}

export const pointOf = (object: ArchivePoint | SegmentName): ArchivePoint => ({
  index: 'last' in object ? object.last : object.index,
  time: object.time,
})

/** The backups on which a replay to this entry can begin, with the nearest first. */
export const basesFor = ({ backups }: Timeline, index: Index): Listed[] =>
  backups.filter((it) => it.index <= index).reverse()

/** The header of the backup on which a replay to this entry would begin. */
export function newestHeader(timeline: Timeline, index: Index): Promise<BackupHeader> {
  const [base, earlier] = basesFor(timeline, index)
  const read = (backup: Listed) => readBackupHeader(bytesOf(timeline.target, backup))
  return read(base!).catch((error: unknown) => {
    if (isDamage(error) && earlier) return read(earlier)
    throw error
  })
}
