// What a leader learns about the log in a target, and deletes of it. It lists one folder at a time.
import type { Index } from 'rxraft'
import { folderOf, foldersOf, segmentsIn, type Folder, type SegmentName } from '../keys.ts'
import type { ArchiveTarget } from '../targets/target.ts'

const foldersIn = async (target: ArchiveTarget, lineage: string): Promise<Folder[]> =>
  (await target.list(foldersOf(lineage)))
    .flatMap((key) => folderOf(key) ?? [])
    .sort((a, b) => a.first - b.first)

const finishedIn = (keys: readonly string[]): SegmentName[] =>
  segmentsIn(keys).filter(({ isDraft }) => !isDraft)

/** Lists the segments that follow a backup, and the last ones before it. */
export async function recentSegments(
  target: ArchiveTarget,
  lineage: string,
  backup: Index,
): Promise<SegmentName[]> {
  const keys: (readonly string[])[] = []
  for (const { prefix, first } of (await foldersIn(target, lineage)).toReversed()) {
    keys.push(await target.list(prefix))
    // A leader may have died between the mark of a folder and its first segment.
    if (first <= backup && finishedIn(keys.at(-1)!).length > 0) break
  }
  return finishedIn(keys.flat())
}

/** The segment with which the log after a backup ends, or has its first gap. Without one, the last before the backup. */
export function lastConnected(
  segments: readonly SegmentName[],
  backup: Index,
): SegmentName | undefined {
  let found: SegmentName | undefined
  for (const it of segments) {
    const end = found?.last ?? 0
    if (it.first <= Math.max(end, backup) + 1 && it.last > end) found = it
  }
  return found
}

/** Deletes the segments that end at the oldest backup, or before. */
export async function pruneLog(
  target: ArchiveTarget,
  lineage: string,
  oldest: Index,
): Promise<void> {
  for (const folder of await foldersIn(target, lineage)) {
    if (folder.first > oldest) return
    const segments = segmentsIn(await target.list(folder.prefix))
    const expired = segments.filter(({ last }) => last <= oldest)
    for (const { key } of expired) await target.delete(key)
    if (expired.length === segments.length) await target.delete(folder.key)
  }
}
