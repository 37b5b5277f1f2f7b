import { readBackupHeader } from '../../../node/backup/format.ts'
import type { Listed } from '../catalog.ts'
import { bytesOf, isDamage, isGone } from '../parts.ts'
import { Replay } from '../replay/replay.ts'
import type { Timeline } from '../replay/timeline.ts'
import type { Applied, History } from './history.ts'

/** Each restart can add a backup, so the last few may have no command between them. */
const ENOUGH_ENTRIES = 10_000

/**
 * The backups before `last` on which a rehearsal may begin, with the earliest first. All have the version of `last`,
 * because a release may have deleted the code of older ones.
 */
export async function earlierBases(timeline: Timeline, last: Listed): Promise<Listed[]> {
  const versionOf = (backup: Listed) =>
    readBackupHeader(bytesOf(timeline.target, backup)).then(
      ({ machineVersion }) => machineVersion,
      (error: unknown) => {
        if (!isDamage(error) && !isGone(error)) throw error
      },
    )
  const [bases, version] = [[] as Listed[], await versionOf(last)]
  for (const backup of timeline.backups.filter(({ index }) => index < last.index).reverse()) {
    if ((await versionOf(backup)) !== version) break
    bases.unshift(backup)
    if (last.index - backup.index >= ENOUGH_ENTRIES) break
  }
  return bases
}

/** A backup of an archive, and the log after it up to the stretch with `goal`. */
export const fromArchive =
  (timeline: Timeline, base: Listed, goal: number): History =>
  async (settings) => {
    const replay = await Replay.on({ timeline, settings, force: false }, base)
    async function* log(): AsyncGenerator<Applied> {
      if (base.index >= goal) return
      for await (const stretch of replay.stretches()) {
        const failed = new Set(stretch.failed)
        const hasFailed = (index: number) => failed.has(index)
        for (const batch of stretch.batches)
          yield { batches: await replay.apply(stretch, [batch]), hasFailed }
        yield { batches: [], hasFailed, manifest: stretch.manifest }
        if (stretch.last >= goal) return
      }
    }
    return { past: replay.past, log: log() }
  }
