import type { NodeId, Shortage } from '../../lib/protocol/types.ts'
import type { Reading } from './memoryWatch.ts'

const inMiB = (bytes: number): string => `${Math.round(bytes / 2 ** 20)} MiB`

const REMEDIES: Readonly<Record<Shortage, string>> = {
  heap: 'restart one server at a time with a higher --max-old-space-size',
  container: 'give the servers more memory',
  reported: 'give it more space',
}

const PLACES: Readonly<Record<Shortage, string>> = {
  heap: 'its heap',
  container: 'its memory',
  reported: 'by its option full$',
}

/** Clients get this text, so it names no data. */
export function whyRefused(server: NodeId, shortage: Shortage, bytes?: number): string {
  const problem =
    bytes === undefined
      ? `${server} is full (${PLACES[shortage]}), so commands that add data are refused`
      : `${server} has no room in ${PLACES[shortage]} for a command that adds about ${inMiB(bytes)}`
  return `${problem}: delete data, let workers finish their jobs, or ${REMEDIES[shortage]}`
}

const useOf = ({ used, size, kind }: Reading): string =>
  `${inMiB(used)} of ${inMiB(size)} of ${PLACES[kind]} are in use`

const reserveOf = ({ reserve }: Reading): string =>
  reserve < 2 ** 20 ? '' : `, a snapshot needs about ${inMiB(reserve)} more`

const ownerOf = ({ isOwn }: Reading, held = 0): string =>
  isOwn
    ? `, but the cluster's data takes only about ${Math.max(1, Math.round(held / 1e6))} MB, and the application's own objects take the rest`
    : ''

const freeOwn = ({ kind }: Reading): string =>
  `Look for a cache or a leak in the application, or ${REMEDIES[kind]}`

export const highMessage = (reading: Reading, held: number | undefined): string =>
  `this server is short of memory: ${useOf(reading)}${reserveOf(reading)}${ownerOf(reading, held)}. ` +
  (reading.isOwn
    ? freeOwn(reading)
    : `Delete data, or ${REMEDIES[reading.kind]}. Only commands with \`grows: true\` are refused in time, and others can end all servers`)

export function fullMessage(reading: Reading, held: number | undefined, refuses: boolean): string {
  const effect = !refuses
    ? 'With `refuseWhenFull: false`, the cluster goes on, and this server may run out of memory'
    : reading.isOwn
      ? 'It leaves the leadership to others, and the cluster refuses new data only if no majority has room'
      : 'The cluster refuses new jobs, schedules, shared values and commands with `grows`'
  const remedy = reading.isOwn
    ? freeOwn(reading)
    : `Delete data, let workers finish their jobs, or ${REMEDIES[reading.kind]}`
  return `this server is full: ${useOf(reading)}${reserveOf(reading)}${ownerOf(reading, held)}. ${effect}. ${remedy}`
}

export const freedMessage = (reading: Reading): string =>
  `this server has room again: ${useOf(reading)}`
