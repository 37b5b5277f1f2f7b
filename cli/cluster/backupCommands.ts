import type { Command } from 'commander'
import { messageOf, verifyBackup, type BackupSize, type BackupSummary } from 'rxraft'
import type { Write } from '../directory/files.ts'
import { formatBytes } from '../../extensions/admin/overview/view/format.ts'
import { clientCommand, print, request, type ClientCommandOptions } from '../cliClient.ts'
import type { Io } from '../io.ts'
import { printable } from '../../extensions/admin/printable.ts'
import { besides, formatKeys, isOutput, progressPrinter, readFrom, writeTo } from '../streams.ts'

interface BackupFlags extends ClientCommandOptions {
  readonly stale?: true
}

type JsonFlag = Pick<ClientCommandOptions, 'json'>

/** Milliseconds without data during a backup. The reader of a pipe may wait for a password. */
const STALL_TIMEOUT = 60_000

export function addBackupCommands(program: Command, io: Io): void {
  clientCommand(
    program,
    'backup <file>',
    'save the state of a running cluster; with -, to standard output',
  )
    .option('--stale', 'accept the state of any server, even without a leader')
    .action(async (path: string, flags: BackupFlags, command: Command) => {
      if (isOutput(path, io) && io.isTerminal)
        command.error('error: a backup is no text: name a file, or use a pipe')
      const summary = await writeTo(path, io, (write) => download(flags, write, io))
      print(besides(path, io), flags, summary, () => `Saved and checked ${formatBackup(summary)}`)
    })
}

/** Checks the file of a backup, for `rxraft verify`. */
export async function verifyBackupFile(path: string, flags: JsonFlag, io: Io): Promise<void> {
  const onProgress = progressPrinter(io, formatSize)
  const summary = await readFrom(path, io, (source, name) =>
    verifyBackup(source, { name, onProgress }),
  )
  print(io, flags, summary, () => `The backup is in order: ${formatBackup(summary)}`)
}

async function download(flags: BackupFlags, write: Write, io: Io): Promise<BackupSummary> {
  let summary: BackupSummary | undefined
  await request(
    {
      method: 'GET',
      path: flags.stale ? '/backup?consistency=stale' : '/backup',
      readBody: async (body) => {
        body.socket.setTimeout(STALL_TIMEOUT)
        const onProgress = progressPrinter(io, formatSize)
        summary = await verifyBackup(copied(body, write), { name: 'the response', onProgress })
      },
    },
    flags,
  )
  if (summary === undefined) throw new Error('no backup came: use the --http address of a server')
  return summary
}

async function* copied(
  source: AsyncIterable<Uint8Array>,
  write: Write,
): AsyncGenerator<Uint8Array> {
  try {
    for await (const chunk of source) {
      await write(chunk)
      yield chunk
    }
  } catch (cause) {
    throw new Error(`the backup did not finish: ${messageOf(cause)}`, { cause })
  }
}

export const formatSize = ({ keys, bytes }: BackupSize): string =>
  keys === undefined ? formatBytes(bytes) : `${formatKeys(keys)} (${formatBytes(bytes)})`

export function formatBackup(backup: BackupSummary): string {
  const { cluster, server, index, createdAt, consumers, waitingAfter } = backup
  const source = cluster === undefined ? `server ${server}` : `cluster "${cluster}"`
  const misses = waitingAfter === undefined ? 'may miss' : 'misses'
  const warnings = consumers
    .filter(([, position]) => position < (waitingAfter ?? index))
    .map(
      ([name, position]) =>
        `The consumer "${name}" had not handled the entries ${position + 1} to ${waitingAfter ?? index}, and ${misses} them after a restore`,
    )
  return [`${formatSize(backup)} of ${source} at index ${index}, ${createdAt}`, ...warnings]
    .map((line) => printable(line))
    .join('\n')
}
