// How `restore` and `verify` find a backup in an archive.
import type { Command } from 'commander'
import { ConfigError, InvalidBackup } from 'rxraft'
import { backupsIn, encrypted, type ArchivedBackup } from 'rxraft/archive'
import { readCommentedText } from '../../access/files.ts'
import { parseInteger, parseWith } from '../optionParsers.ts'
import { isArchive, targetAt } from '../targets.ts'

export interface ArchivedFlags {
  readonly lineage?: string
  readonly index?: number
  readonly secretKeyFile?: string
}

export const withArchivedOptions = (command: Command): Command =>
  command
    .option('--lineage <id>', 'in an archive of several clusters: the one to read')
    .option(
      '--index <n>',
      'in an archive: the backup with this index; default: the newest',
      parseWith(parseInteger),
    )
    .option('--secret-key-file <file>', 'for an encrypted archive: file with a secret key of age')

/** Says whether the command reads an archive. Ends it if only an archive could obey its flags. */
export function readsArchive(place: string, flags: ArchivedFlags, command: Command): boolean {
  if (isArchive(place)) return true
  if ((flags.lineage ?? flags.index ?? flags.secretKeyFile) === undefined) return false
  return command.error(
    `error: ${place} is no archive: expected s3://BUCKET/PREFIX, or a directory that contains rxraft-archive`,
  )
}

type Read<T> = (backup: ArchivedBackup, name: string, all: readonly ArchivedBackup[]) => Promise<T>

/** Reads the backup that the flags name. If that is damaged, the error names the one before, which nobody gets unasked. */
export async function readArchived<T>(
  place: string,
  flags: ArchivedFlags,
  command: Command,
  read: Read<T>,
): Promise<T> {
  const all = await listed(place, flags).catch((error: unknown) => {
    if (!(error instanceof ConfigError)) throw error
    if (error.option === 'secretKey')
      return command.error(`error: option '--secret-key-file' should have ${error.expected}`)
    if (error.option !== 'lineage') return command.error(`error: ${error.message}`)
    const fault = flags.lineage === undefined ? 'is missing' : 'is invalid'
    return command.error(`error: option '--lineage' ${fault}: it should be ${error.expected}`)
  })
  const { index = all.at(-1)!.index } = flags
  const backup = all.findLast((it) => it.index === index)
  const before = all.findLast((it) => it.index < index)
  if (backup === undefined) {
    const nearest = [before, all.find((it) => it.index > index)].flatMap((it) => it ?? [])
    const others = nearest.map(formatArchived).join(' or ')
    return command.error(`error: no backup has the index ${index}: use ${others}`)
  }
  return read(backup, `the backup with ${formatArchived(backup)}`, all).catch((error: unknown) => {
    if (!(error instanceof InvalidBackup) || before === undefined) throw error
    throw new InvalidBackup(`${error.message}. The backup before it has ${formatArchived(before)}`)
  })
}

async function listed(place: string, { lineage, secretKeyFile }: ArchivedFlags) {
  const target = targetAt(place)
  if (secretKeyFile === undefined) return backupsIn(target, { lineage })
  return backupsIn(encrypted(target, { secretKey: readCommentedText(secretKeyFile) }), { lineage })
}

export const formatArchived = ({ index, time }: ArchivedBackup): string =>
  `--index ${index} (${new Date(time).toISOString()})`
