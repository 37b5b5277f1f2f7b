import { ConfigError, InvalidBackup, type Index } from 'rxraft'
import { catalogOf, type Listed } from './catalog.ts'
import { checkNames } from './checkNames.ts'
import { BACKUPS, isLaterFormat } from './keys.ts'
import { bytesOf } from './parts.ts'
import { patient } from './targets/patient.ts'
import { checkTarget, nameOf, type ArchiveTarget } from './targets/target.ts'

/** Options of `backupsIn`. */
export interface LineageOptions {
  /** The lineage to read, or its first characters. Default: the only one. */
  readonly lineage?: string | undefined
}

/** A backup in a target. It gives its bytes as `node.backup()` does, so `restoreCluster` and `verifyBackup` take it. */
export interface ArchivedBackup extends AsyncIterable<Uint8Array> {
  readonly lineage: string
  /** The last entry in it. */
  readonly index: Index
  /** Milliseconds since 1970. It has every write that was acknowledged before. */
  readonly time: number
}

/**
 * Lists the finished backups of a target, with the newest last.
 *
 * ```ts
 * const backups = await backupsIn(folder('/mnt/backups'))
 * await restoreCluster(file('./data/a'), { backup: backups.at(-1)!, id: 'a' })
 * ```
 *
 * Rejects with `ConfigError` if it would have to choose among lineages, with `InvalidBackup` if there is no backup, and
 * with the errors of the target.
 */
export async function backupsIn(
  target: ArchiveTarget,
  options: LineageOptions = {},
): Promise<readonly ArchivedBackup[]> {
  checkTarget('backupsIn', target)
  checkNames('backupsIn', options)
  const reached = patient(target)
  return (await finishedBackups(reached, options.lineage)).map((it) => ({
    lineage: it.lineage,
    index: it.index,
    time: it.time,
    [Symbol.asyncIterator]: () => bytesOf(reached, it)[Symbol.asyncIterator](),
  }))
}

/** An older state must not pass for the newest. */
export function checkFormat(target: ArchiveTarget, keys: readonly string[]): void {
  if (keys.some(isLaterFormat))
    throw new InvalidBackup(`${nameOf(target)} has objects in a later format: upgrade rxraft`)
}

/** Resolves with at least one, all of the same lineage. */
export async function finishedBackups(
  target: ArchiveTarget,
  wanted: string | undefined,
): Promise<Listed[]> {
  const keys = await target.list(BACKUPS)
  checkFormat(target, keys)
  const finished = catalogOf(keys).filter(({ state }) => state !== 'unfinished')
  if (finished.length === 0)
    throw new InvalidBackup(
      `${nameOf(target)} has no backup: expected the place that contains the folder rxraft-archive`,
    )
  const lineage = chosen(finished, wanted)
  return finished.filter((it) => it.lineage === lineage)
}

function chosen(backups: readonly Listed[], wanted: string | undefined): string {
  const all = [...new Set(backups.map(({ lineage }) => lineage))]
  if (wanted !== undefined && all.includes(wanted)) return wanted
  const fitting = all.filter((lineage) => lineage.startsWith(wanted ?? ''))
  if (fitting.length === 1) return fitting[0]!
  const described = all.map((lineage) => {
    const { index, time } = backups.findLast((it) => it.lineage === lineage)!
    return `${lineage} (last backup at index ${index}, ${new Date(time).toISOString()})`
  })
  throw new ConfigError(
    'lineage',
    wanted,
    `one of ${described.join(', ')}. Each restore begins a lineage, and a cluster that runs has a recent backup`,
  )
}
