// What one server remembers about its own file. It lies beside the database, because other servers get copies of that.
import { createHash } from 'node:crypto'
import { dirname } from 'node:path'
import { StorageError } from '../../../lib/protocol/errors.ts'
import type { DurableRow } from '../../../lib/types/durableMachine.ts'
import { factsOf, isThere, textIn, writeDurably } from '../../disk/blocking.ts'
import { nodeFileSystem as files, readIfThere, removeIfThere } from '../../disk/fileSystem.ts'
import { realFile } from '../../disk/links.ts'
import { syncDirectory } from '../../disk/publish.ts'
import { Unsupported } from '../../runtime.ts'
import { DRIVER_NAMES, loadDriver, type Driver } from './drivers.ts'
import { DatabaseDamaged, messageOf } from './errors.ts'
import type { DriverName } from './types.ts'

function lastDriverOf(path: string): DriverName | undefined {
  try {
    const real = isThere(path) ? realFile(path) : path
    // Releases up to 0.5 wrote it beside the link.
    const recorded = textIn(`${real}-driver`) ?? textIn(`${path}-driver`)
    return DRIVER_NAMES.find((name) => name === recorded)
  } catch (cause) {
    throw new StorageError(`cannot read which driver ${path} has: ${messageOf(cause)}`, { cause })
  }
}

/** Without the option, a database keeps the driver that it last had. */
export function driverFor(path: string, wanted: DriverName | undefined): Driver {
  const last = wanted === undefined ? lastDriverOf(path) : undefined
  if (last === undefined) return loadDriver(wanted)
  try {
    return loadDriver(last)
  } catch (error) {
    throw new Unsupported(
      `${path} last ran with ${last}: install or rebuild that, or choose another with the option \`driver\` on all servers (${messageOf(error)})`,
    )
  }
}

export async function recordDriver(path: string, { name }: Driver): Promise<void> {
  const file = `${path}-driver`
  if ((await readIfThere(files, file)) !== name) await files.writeText(file, name, 'w')
}

/** Differs for a file that was put in the place of another. */
function identityOf(path: string): string {
  const stats = factsOf(path)
  return `${stats?.ino ?? 0}:${stats?.birthtimeNs ?? 0}`
}

function damaged(path: string, reason: string): DatabaseDamaged {
  const cause = new Error(`${path} is damaged: ${reason}`)
  return new DatabaseDamaged(
    `${cause.message}. A start replaces it if the log or another server has the data. To use it as it is, delete ${path}-damaged`,
    { cause },
  )
}

/** Makes later starts refuse the file. */
export function recordDamage(path: string, reason: string): DatabaseDamaged {
  writeDurably(`${path}-damaged`, `${identityOf(path)}\n${reason}`)
  return damaged(path, reason)
}

export async function checkNoDamage(path: string): Promise<void> {
  const [identity, reason] = (await readIfThere(files, `${path}-damaged`))?.split('\n') ?? []
  if (identity === identityOf(path)) throw damaged(path, reason!)
  if (identity !== undefined) await removeIfThere(files, `${path}-damaged`)
}

/** Changes with each write to a closed database. */
export function lastWriteOf(path: string): string {
  return `${factsOf(path)?.mtimeNs ?? 0}:${factsOf(`${path}-wal`)?.size ?? 0}`
}

function positionOf(path: string, rows: readonly DurableRow[]): string {
  const hash = createHash('sha256').update(identityOf(path))
  for (const [, value] of rows) hash.update(value)
  return hash.digest('hex')
}

export async function recordClose(path: string, rows: readonly DurableRow[]): Promise<void> {
  const lastWrite = lastWriteOf(path)
  // Any reader may copy the rest of a WAL into the file.
  if (lastWrite.endsWith(':0'))
    await files.writeText(`${path}-closed`, `${positionOf(path, rows)}\n${lastWrite}`, 'w')
}

/** Finds a write to the same file that did not move the node's rows, as each write of a node does. */
export async function checkUntouched(
  path: string,
  rows: readonly DurableRow[],
  lastWrite: string,
): Promise<void> {
  const [position, recorded] = (await readIfThere(files, `${path}-closed`))?.split('\n') ?? []
  if (position === undefined) return
  const isTouched = rows.length > 0 && position === positionOf(path, rows) && recorded !== lastWrite
  const error =
    isTouched && recordDamage(path, 'another program wrote to it while the node was stopped')
  await files.remove(`${path}-closed`)
  await syncDirectory(files, dirname(path))
  if (error) throw error
}

/** Moves a closed database aside, and returns its new path. */
export async function discard(path: string): Promise<string> {
  let number = 1
  while (isThere(`${path}.damaged-${number}`)) number++
  const aside = `${path}.damaged-${number}`
  for (const ending of ['', '-wal', '-shm']) {
    if (isThere(path + ending)) await files.rename(path + ending, aside + ending)
  }
  await syncDirectory(files, dirname(path))
  return aside
}
