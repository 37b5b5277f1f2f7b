// Finds writes to a database between two runs of its node. The time of the file only raises a doubt, and its bytes decide.
import { createHash } from 'node:crypto'
import { dirname } from 'node:path'
import { crc32 } from 'node:zlib'
import type { DurableRow } from '../../../../lib/types/durableMachine.ts'
import { factsOf } from '../../../disk/blocking.ts'
import { nodeFileSystem as files, readIfThere } from '../../../disk/fileSystem.ts'
import { syncDirectory } from '../../../disk/publish.ts'
import { fileChunks } from './fileChunks.ts'
import { checkNoDamage, FOREIGN_WRITE, identityOf, recordDamage } from './localFiles.ts'

/** A stop reads no longer than this, so the checksum of a large database covers only its beginning. */
export const CHECKSUM_MS = 1_000

export const closeRecordOf = (path: string): string => `${path}-closed`

/** How a database compares with the one that its node has closed. */
interface SinceClose {
  readonly position: string
  readonly bytes: 'same' | 'other' | 'unknown'
}

const bytesIn = (path: string): number => Number(factsOf(path)?.size ?? 0)
const timeOf = (path: string): bigint => factsOf(path)?.mtimeNs ?? 0n
const lastWriteOf = (path: string): string => `${timeOf(path)}:${bytesIn(`${path}-wal`)}`

function positionOf(path: string, rows: readonly DurableRow[]): string {
  const hash = createHash('sha256').update(identityOf(path))
  for (const [, value] of rows) hash.update(value)
  return hash.digest('hex')
}

/** The size of the file, how many bytes were read, and their CRC-32. */
async function checksumOf(path: string, end: number, deadline = Infinity): Promise<string> {
  let [covered, sum] = [0, 0]
  for await (const chunk of fileChunks(path, 0, end)) {
    covered += chunk.length
    sum = crc32(chunk, sum)
    if (performance.now() > deadline) break
  }
  return `${bytesIn(path)} ${covered} ${sum}`
}

/** Release 0.5 has written only the first two lines. */
export async function recordClose(path: string, rows: readonly DurableRow[]): Promise<void> {
  // Any reader may copy the rest of a WAL into the file.
  if (bytesIn(`${path}-wal`) > 0) return
  const record = closeRecordOf(path)
  await files.writeText(record, `${positionOf(path, rows)}\n${lastWriteOf(path)}\n`, 'w')
  const checksum = await checksumOf(path, bytesIn(path), performance.now() + CHECKSUM_MS)
  await files.writeText(record, `${checksum}\n`, 'a')
}

/** Call it before the first connection, whose locks a read of the file would drop. Returns `undefined` after a crash. */
export async function compareWithClose(path: string): Promise<SinceClose | undefined> {
  const [record, wal] = [closeRecordOf(path), `${path}-wal`]
  const text = await readIfThere(files, record)
  if (text === undefined) return undefined
  const [position = '', lastWrite] = text.split('\n')
  if (lastWrite === lastWriteOf(path)) return { position, bytes: 'same' }
  const [, checksum, size, covered] = /\n((\d+) (\d+) \d+)\n/.exec(text) ?? []
  const matches =
    bytesIn(path) === Number(size) && checksum === (await checksumOf(path, Number(covered)))
  // A copy in two passes keeps a WAL that the stop has deleted, and SQLite would put its old pages over newer ones.
  if (matches && bytesIn(wal) > 0 && timeOf(wal) < timeOf(record)) {
    await files.rename(wal, `${wal}.stale`)
    await syncDirectory(files, dirname(path))
  }
  if (bytesIn(wal) > 0 || (checksum !== undefined && !matches)) return { position, bytes: 'other' }
  return { position, bytes: matches && covered === size ? 'same' : 'unknown' }
}

/**
 * Throws for a write to the same file that did not move the node's rows, as each write of a node does. Returns the
 * doubt that is left: another file may be an edited copy, but also an older one, or that of another server.
 */
export async function checkUntouched(
  path: string,
  rows: readonly DurableRow[],
  { position, bytes }: SinceClose,
): Promise<string | undefined> {
  const found = rows.length > 0 ? bytes : 'same'
  const isProven = found === 'other' && position === positionOf(path, rows)
  if (isProven) recordDamage(path, `${FOREIGN_WRITE} while the node was stopped`)
  await files.remove(closeRecordOf(path))
  await syncDirectory(files, dirname(path))
  if (isProven) await checkNoDamage(path)
  if (found === 'other') return `${path} was replaced or edited since its last stop`
  return found === 'unknown'
    ? `${path} has a new modification time, and its last stop left no checksum of the whole file`
    : undefined
}
