import type { Command } from 'commander'
import {
  ConfigError,
  restoreCluster,
  type BackupSummary,
  type RestoredCluster,
  type RestoredServers,
  type Storage,
} from 'rxraft'
import { file } from 'rxraft/storage/file'
import { readsArchive, withArchivedOptions } from './archived.ts'
import { fillDirectory } from './restore.ts'
import {
  describePoint,
  pointOptions,
  restorePoint,
  type PointFlags,
  type Reached,
} from './restorePoint.ts'
import { shellWord } from '../../extensions/admin/printable.ts'
import { formatBackup, formatSize } from '../cluster/backupCommands.ts'
import { print } from '../cliClient.ts'
import type { Io } from '../io.ts'
import { parseWith } from '../optionParsers.ts'
import { progressPrinter, readFrom } from '../streams.ts'

interface Flags extends Partial<RestoredServers>, PointFlags {
  readonly data: string
  readonly cluster?: string
  readonly migrations?: number
  readonly json?: true
}

interface Restored extends RestoredCluster {
  readonly cluster: string | undefined
  readonly backup?: BackupSummary
  readonly point?: Reached
}

export function addRestoreCommand(program: Command, io: Io): void {
  const restoreCommand = program
    .command('restore <file>')
    .description(
      'make a server of a new cluster from a backup or an archive; with -, from standard input',
    )
    .requiredOption('--data <directory>', "empty directory for the server's log")
    .option('--id <id>', 'id of the server; default: the one that made the backup')
    .option('--cluster <name>', 'name of the new cluster; default: that of the old one')
    .option('--members <ids>', 'all voters, such as a,b,c: restore each of them', (ids) =>
      ids.split(',').map((id) => id.trim()),
    )
    .option('--at <time>', 'with --members: when the restore began, the same for each server')
    .option(
      '--migrations <n>',
      'the file is a SQLite database or dump, and has n migrations already',
      parseWith(parseCount),
    )
  for (const option of pointOptions()) restoreCommand.addOption(option)
  withArchivedOptions(restoreCommand)
    .option('--json', 'print JSON')
    .action(async (path: string, flags: Flags, command: Command) => {
      const { data } = flags
      const needsId = (['migrations', 'members'] as const).find((name) => flags[name] !== undefined)
      if (flags.id === undefined && needsId)
        command.error(
          `error: option '--id' is missing: with --${needsId}, name this server, such as --id ${flags.members?.[0] ?? 'a'}`,
        )
      const isArchive = readsArchive(path, command)
      const restore = (draft: string): Promise<Restored> => {
        if (flags.migrations !== undefined) return fromDatabase(path, draft, flags)
        const read = fromBackup(draft, flags, io)
        return isArchive
          ? restorePoint(path, { flags, command, read, scratch: draft })
          : readFrom(path, io, read)
      }
      const restored = await fillDirectory(data, restore).catch((error: unknown) => {
        if (!(error instanceof ConfigError)) throw error
        return command.error(`error: option '--${error.option}' is invalid: ${error.message}`)
      })
      const what = restored.backup ? formatBackup(restored.backup) : path
      const point = restored.point ? describePoint(restored.point, flags) : []
      print(io, flags, { data, ...restored }, () =>
        [`Restored ${what}`, ...point, explainTerm(restored), ...nextSteps(restored, flags)].join(
          '\n',
        ),
      )
    })
}

function parseCount(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text)
  throw new Error(`"${text}" should be a whole number, 0 or more`)
}

function fromBackup(draft: string, flags: Flags, io: Io) {
  let { cluster } = flags
  // A replay can come first, and prints no progress.
  let printProgress: ((progress: BackupSummary) => void) | undefined
  const onProgress = (progress: BackupSummary): void => {
    cluster ??= progress.cluster
    printProgress ??= progressPrinter(io, formatSize)
    printProgress(progress)
  }
  // The storage opens after the header has named the cluster.
  const storage: Storage = (requests) => storageIn(draft, cluster)(requests)
  return async (backup: AsyncIterable<Uint8Array>, name: string): Promise<Restored> => ({
    ...(await restoreCluster(storage, { ...serversOf(flags), backup, name, onProgress })),
    cluster,
  })
}

async function fromDatabase(path: string, draft: string, flags: Flags): Promise<Restored> {
  const { cluster, id = '', migrations = 0 } = flags
  const { existingDatabase } = await import('rxraft/machine/sqlite')
  const options = { ...serversOf(flags), id, database: existingDatabase(path, { migrations }) }
  return { ...(await restoreCluster(storageIn(draft, cluster), options)), cluster }
}

const serversOf = ({ id, members, at }: Flags): Partial<RestoredServers> => ({
  ...(id !== undefined && { id }),
  ...(members && { members }),
  ...(at !== undefined && { at }),
})

const storageIn = (directory: string, cluster: string | undefined): Storage =>
  file(directory, { segmentSize: 16 << 10, ...(cluster !== undefined && { cluster }) })

const explainTerm = ({ term }: Restored): string =>
  `The cluster begins at term ${term}. Terms and indexes continue from the clock, so that none is used twice.`

function nextSteps(
  { id, identity, cluster = '', backup }: Restored,
  { data, members = [] }: Flags,
): string[] {
  if (members.length > 1) {
    return [
      `Restore the other members with the same file, --members and --at. Each must print the identity ${identity.slice(0, 8)}.`,
      'Then start all with their usual settings.',
    ]
  }
  if (backup?.machine !== 'store') {
    return [
      `Start one replica on ${data}, and the others on empty directories.`,
      `With raft() in place of replica(), start ${id} as the only member, and then add the others.`,
    ]
  }
  return [
    `Start ${id} as the only member of the new cluster:`,
    `  rxraft serve --id ${shellWord(id)} --cluster ${shellWord(cluster)} --data ${shellWord(data)} --existing \\`,
    `    --listen HOST:PORT --http HOST:PORT --member ${shellWord(`${id}=HOST:PORT,http://HOST:PORT`)}`,
    'Then start the other servers on empty directories, with --join in place of --member.',
    'With --discover, start this server and the empty ones as usual.',
  ]
}
