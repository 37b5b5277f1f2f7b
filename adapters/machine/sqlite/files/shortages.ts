// Tells a passing shortage of this server from its other faults.
import type { Resource } from '../../../../lib/protocol/state.ts'
import { isFull, lackOf, mayBeFull } from '../../../../lib/protocol/errors/lackOf.ts'
import { probeDescriptors, probeSpace } from '../../../disk/blocking.ts'
import { messageOf } from '../errors.ts'

/** No step of the machine opens more files than this. */
const ENOUGH_DESCRIPTORS = 16
/** More than SQLite adds to a file at once. */
const ENOUGH_BYTES = 256 << 10

/** SQLite does not say why it cannot open a file, and opens it for reading if only its second try succeeds. */
const CANNOT_OPEN = /unable to open (database|connection)|readonly database|cannot start a thread/i

/** Space can be back before the next question about an error, so a probe that has explained it stands. */
const foundFull = new WeakSet<object>()

/** Whether a lack of descriptors can explain the error. */
const mayLackDescriptors = (error: unknown): boolean =>
  lackOf(error) === 'descriptors' || CANNOT_OPEN.test(messageOf(error))

/** As `node:sqlite` numbers it. The other drivers give its name. */
const SQLITE_IOERR_SHMSIZE = 4874

function cannotGrowIndex(error: unknown): boolean {
  const { code, errcode } = Object(error) as Record<string, unknown>
  return code === 'SQLITE_IOERR_SHMSIZE' || errcode === SQLITE_IOERR_SHMSIZE
}

/** Whether a shortage that is over can explain the error, and another try is harmless. The index of a WAL holds no data. */
export const mayHaveLacked = (error: unknown): boolean =>
  mayLackDescriptors(error) || [error, (Object(error) as Error).cause].some(cannotGrowIndex)

/** Returns what the database at `path` lacks, if that explains the error. Call it before anything frees space. */
export function lackBehind(error: unknown, path: string): Resource | undefined {
  if (isFull(error) || foundFull.has(Object(error) as object)) return 'space'
  if (mayLackDescriptors(error) && lackOf(probeDescriptors(ENOUGH_DESCRIPTORS)) !== undefined)
    return 'descriptors'
  const isVague = CANNOT_OPEN.test(messageOf(error)) || mayBeFull(error)
  if (!isVague || !isFull(probeSpace(`${path}-probe`, ENOUGH_BYTES))) return undefined
  foundFull.add(Object(error) as object)
  return 'space'
}
