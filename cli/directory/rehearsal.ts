// `rxraft verify --machine`: rehearses a release on a copy of the data, and says whether its deploy is safe.
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { ConfigError, type DurableMachine } from 'rxraft'
import { file } from 'rxraft/storage/file'
import { pool } from '../../adapters/disk/calls.ts'
import { copyFile } from '../../adapters/disk/wholeFiles.ts'
import { fromBackup } from '../../extensions/archive/rehearsal/fromBackup.ts'
import { fromServer } from '../../extensions/archive/rehearsal/fromServer.ts'
import type { History } from '../../extensions/archive/rehearsal/history.ts'
import {
  describeFailures,
  rehearse,
  type Rehearsal,
} from '../../extensions/archive/rehearsal/rehearse.ts'
import { withStoredServer } from '../../extensions/archive/rehearsal/storedServer.ts'
import { settingsFor } from '../../extensions/archive/replay/replay.ts'
import type { Code } from './replaying.ts'

type Placeable = Partial<DurableMachine<never, never>> & {
  readonly location?: { readonly path: string }
}

async function inTemporaryFolder<T>(use: (folder: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), 'rxraft-rehearsal-'))
  return use(folder).finally(() => rm(folder, { recursive: true, force: true, maxRetries: 5 }))
}

/** Gives a durable machine an empty folder in place of the last one. */
async function moveInto(parent: string, machine: Placeable): Promise<string> {
  if (machine.open !== undefined && machine.keepIn === undefined)
    throw new ConfigError(
      'machine',
      'a durable machine without `keepIn`',
      'one that can run on a copy',
    )
  for (const name of await readdir(parent))
    if (name.startsWith('database-'))
      await rm(join(parent, name), { recursive: true, maxRetries: 5 })
  const folder = await mkdtemp(join(parent, 'database-'))
  machine.keepIn?.(folder)
  return folder
}

export const rehearseOn = (history: History, code: Code): Promise<Rehearsal> =>
  inTemporaryFolder((folder) =>
    rehearse(
      (settings) => moveInto(folder, code.machine).then(() => history(settings)),
      settingsFor(code),
    ),
  )

export const rehearseOnBackup = (bytes: AsyncIterable<Uint8Array>, name: string, code: Code) =>
  rehearseOn(fromBackup(bytes, name), code)

/** The files of a log. Without `lock`, the copy has no holder. */
const OF_STORAGE = /^(\d{8,}\.log|snapshot-\d+\.(snap|state)|identity|failures|bookmark|log-end)$/

const copy = (from: string, to: string) => copyFile(pool, from, to)

export const rehearseOnDirectory = (directory: string, code: Code): Promise<Rehearsal> =>
  inTemporaryFolder(async (folder) => {
    const machine: Placeable = code.machine
    const usual = machine.location?.path
    const log = join(folder, 'log')
    await mkdir(log)
    for (const name of await readdir(directory))
      if (OF_STORAGE.test(name)) await copy(join(directory, name), join(log, name))

    async function placeDatabase(withCopy: boolean): Promise<void> {
      await moveInto(folder, machine)
      if (!withCopy) return
      const name = await nameOfDatabase(machine)
      const source = [join(directory, name), usual].find((path) => path && existsSync(path))
      const target = join(await moveInto(folder, machine), name)
      for (const ending of ['', '-wal', '-sums'])
        if (source && existsSync(source + ending)) await copy(source + ending, target + ending)
    }
    return withStoredServer(file(log), (server) =>
      rehearse(fromServer(server, placeDatabase), settingsFor(code)),
    )
  })

/** A machine in a worker thread names its file only once it has been open. */
async function nameOfDatabase(machine: Placeable): Promise<string> {
  if (machine.location === undefined) {
    await machine.open!()
    await machine.close!()
  }
  if (machine.location !== undefined) return basename(machine.location.path)
  throw new ConfigError(
    'machine',
    'a durable machine',
    'one of sqlite(). Or give a backup in place of the directory',
  )
}

/** What was tried, and what was not. `named` are the gaps that the caller prints itself. */
export function describeRehearsal(rehearsal: Rehearsal, named: readonly string[] = []): string[] {
  const { isSafe, commands, upgrade, unverified, notReplayed } = rehearsal
  const gaps = [
    ...(commands === 0
      ? ['No command was replayed, so a changed handler would go unnoticed.']
      : []),
    ...(commands > 0 && notReplayed.length > 0
      ? [`Not in the log, and so not tried: ${notReplayed.join(', ')}.`]
      : []),
    ...(unverified.length > 0
      ? [`Not compared with the cluster's data: ${unverified.join(', ')}.`]
      : []),
  ]
  return [
    ...(commands > 0 ? [`Commands replayed: ${commands}.`] : []),
    ...(upgrade
      ? [`The upgrade from version ${upgrade.from} to ${upgrade.to} succeeds on a copy.`]
      : []),
    ...(isSafe
      ? [
          ...gaps,
          `The deploy is safe${gaps.length + named.length > 0 ? ', as far as this data shows' : ''}.`,
        ]
      : []),
  ]
}

export const describeDangers = ({ problems, failAtLevel }: Rehearsal): string[] => [
  'The deploy is NOT safe:',
  ...problems.map((problem) => `- ${problem}`),
  ...failAtLevel.map((it) => `- ${describeFailures(it, 'would fail under the newest rules')}`),
  ...(failAtLevel.length > 0 ? [AT_LEVEL] : []),
]

const AT_LEVEL =
  'The cluster adopts these rules once all servers run this rxraft, and cannot go back. Correct the first command, and verify again: later failures may follow from it.'
