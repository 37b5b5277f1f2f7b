import { join } from 'node:path'
import { readIfThere, type FileSystem } from '../../disk/fileSystem.ts'
import { publish, replaceFile, syncDirectory } from '../../disk/publish.ts'
import { listWithoutLookalikes, segmentName, segmentNumbers } from './log/segment.ts'
import { decodeRecord, encodeRecord } from './replicaRecord.ts'
import { snapshotNames } from './snapshots/snapshotFile.ts'

const REPORT_FILE = 'damage.json'

/** Why a folder `damaged-N` exists. The names are a format. */
export interface DamageReport {
  /** Milliseconds since 1970. */
  readonly at: number
  readonly server: string | undefined
  readonly identity: string | undefined
  readonly reason: string
}

const FOLDER = /^damaged-([1-9]\d{0,8})$/
const UNFINISHED_FOLDER = /^damaged-[1-9]\d{0,8}\.new$/

/** All other files that belong to one id. The rest is the lock, or belongs to the application. */
const LEFTOVERS =
  /^(\d{8,}\.log(\.new|(\.\d+)?\.broken)|snapshot-\d+\.snap\.new|kept|bookmark|disk-lost|(failures|log-end|replica\.json)(\.new)?|identity\.new)$/

/**
 * Also a version that knows nothing of an unfinished move must not find a shorter log, or an empty directory that still
 * has an id. So the log goes from its beginning, and `identity` goes last.
 */
const inOrderOfMove = (names: readonly string[]): string[] => [
  ...snapshotNames(names),
  ...segmentNumbers(names).map(segmentName),
  ...names.filter((name) => LEFTOVERS.test(name)),
  ...names.filter((name) => name === 'identity'),
]

const folderNumbers = (names: readonly string[]): number[] =>
  names
    .flatMap((name) => FOLDER.exec(name)?.[1] ?? [])
    .map(Number)
    .sort((a, b) => a - b)

/**
 * Moves the files of the storage into a new folder, and resolves with its path. The caller holds the lock. A crash
 * before the report is durable changes nothing. After a later one, `finishSettingAside` does the rest.
 */
export async function setAside(
  files: FileSystem,
  directory: string,
  report: DamageReport,
): Promise<string> {
  const last = folderNumbers(await files.list(directory)).at(-1) ?? 0
  const folder = join(directory, `damaged-${last + 1}`)
  await files.makeDirectory(`${folder}.new`)
  await replaceFile(files, join(`${folder}.new`, REPORT_FILE), Buffer.from(encodeRecord(report)))
  await move(files, directory, `${folder}.new`)
  return folder
}

/** Completes a move that a crash or an error has interrupted. */
export async function finishSettingAside(files: FileSystem, directory: string): Promise<void> {
  for (const name of await files.list(directory)) {
    const draft = join(directory, name)
    if (UNFINISHED_FOLDER.test(name) && (await files.list(draft)).includes(REPORT_FILE))
      await move(files, directory, draft)
  }
}

async function move(files: FileSystem, directory: string, draft: string): Promise<void> {
  const syncBoth = () => syncDirectory(files, draft).then(() => syncDirectory(files, directory))
  await syncBoth()
  for (const name of inOrderOfMove(await listWithoutLookalikes(files, directory))) {
    await files.rename(join(directory, name), join(draft, name))
    await syncBoth()
  }
  await publish(files, draft, draft.slice(0, -'.new'.length))
}

/** One for each folder `damaged-N`, the oldest first. A report that is missing or damaged is empty. */
export async function readReports(
  files: FileSystem,
  directory: string,
): Promise<Partial<DamageReport>[]> {
  const reports: Partial<DamageReport>[] = []
  for (const number of folderNumbers(await files.list(directory))) {
    // An old folder on a bad sector must not keep a sound log from starting.
    const report = await readIfThere(files, join(directory, `damaged-${number}`, REPORT_FILE))
      .then((text = '') => JSON.parse(decodeRecord(text)) as DamageReport)
      .catch(() => ({}))
    reports.push(report)
  }
  return reports
}
