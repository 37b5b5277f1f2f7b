// What one server remembers about its own file. It lies beside the database, because other servers get copies of that.
import { createHash } from 'node:crypto'
import { existsSync, promises as fs, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { DurableRow } from '../../../lib/types/durableMachine.ts'
import { Unsupported } from '../../runtime.ts'
import { nodeFileSystem } from '../../disk/fileSystem.ts'
import { syncDirectory } from '../../disk/publish.ts'
import { DRIVER_NAMES, loadDriver, type Driver } from './drivers.ts'
import { DatabaseDamaged, messageOf } from './errors.ts'
import type { DriverName } from './types.ts'

const read = (path: string): string | undefined =>
  existsSync(path) ? readFileSync(path, 'utf8') : undefined

/** Without the option, a database keeps the driver that it last had. */
export function driverFor(path: string, wanted: DriverName | undefined): Driver {
  const last = DRIVER_NAMES.find((name) => name === read(`${path}-driver`))
  if (wanted !== undefined || last === undefined) return loadDriver(wanted)
  try {
    return loadDriver(last)
  } catch (error) {
    throw new Unsupported(
      `${path} last ran with ${last}: install or rebuild that, or choose another with the option \`driver\` on all servers (${messageOf(error)})`,
    )
  }
}

export async function recordDriver(path: string, { name }: Driver): Promise<void> {
  if (read(`${path}-driver`) !== name) await fs.writeFile(`${path}-driver`, name)
}

/** Differs for a file that was put in the place of another. */
function identityOf(path: string): string {
  const stats = statSync(path, { bigint: true, throwIfNoEntry: false })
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
  writeFileSync(`${path}-damaged`, `${identityOf(path)}\n${reason}`, { flush: true })
  return damaged(path, reason)
}

export async function checkNoDamage(path: string): Promise<void> {
  const [identity, reason] = read(`${path}-damaged`)?.split('\n') ?? []
  if (identity === identityOf(path)) throw damaged(path, reason!)
  await fs.rm(`${path}-damaged`, { force: true })
}

/** Changes with each write to a closed database. */
export function lastWriteOf(path: string): string {
  const stats = (ending: string) => statSync(path + ending, { bigint: true, throwIfNoEntry: false })
  return `${stats('')?.mtimeNs ?? 0}:${stats('-wal')?.size ?? 0}`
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
    await fs.writeFile(`${path}-closed`, `${positionOf(path, rows)}\n${lastWrite}`)
}

/** Finds a write to the same file that did not move the node's rows, as each write of a node does. */
export async function checkUntouched(
  path: string,
  rows: readonly DurableRow[],
  lastWrite: string,
): Promise<void> {
  const [position, recorded] = read(`${path}-closed`)?.split('\n') ?? []
  if (position === undefined) return
  const isTouched = rows.length > 0 && position === positionOf(path, rows) && recorded !== lastWrite
  const error =
    isTouched && recordDamage(path, 'another program wrote to it while the node was stopped')
  await fs.rm(`${path}-closed`)
  await syncDirectory(nodeFileSystem, dirname(path))
  if (error) throw error
}

/** Moves a closed database aside, and returns its new path. */
export async function discard(path: string): Promise<string> {
  let number = 1
  while (existsSync(`${path}.damaged-${number}`)) number++
  const aside = `${path}.damaged-${number}`
  for (const ending of ['', '-wal', '-shm']) {
    if (existsSync(path + ending)) await nodeFileSystem.rename(path + ending, aside + ending)
  }
  await syncDirectory(nodeFileSystem, dirname(path))
  return aside
}
