import type { NodeId } from 'rxraft'
import type { Time } from '../report.ts'

/** Such as `84,112,907`. */
export const formatCount = (count: number): string =>
  String(Math.round(count)).replace(/\B(?=(\d{3})+$)/g, ',')

/** Such as `0.4 s`, `24 s`, `5 minutes` or `3 days`. */
export function formatDuration(ms: number): string {
  if (ms < 950) return `${Math.max(0.1, ms / 1_000).toFixed(1)} s`
  if (ms < 59_500) return `${Math.round(ms / 1_000)} s`
  const [unit, size] = UNITS.find(([, size]) => ms >= size) ?? UNITS[2]
  const count = Math.max(1, Math.floor(ms / size))
  return count === 1 ? `1 ${unit}` : `${count} ${unit}s`
}

const UNITS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
] as const

/** Measured times, such as `1.9 ms`, `240 ms` or `14 s`. */
export function formatMillis(ms: number): string {
  if (ms < 0.095) return `${ms.toFixed(2)} ms`
  if (ms < 9.95) return `${ms.toFixed(1)} ms`
  return ms < 1_000 ? `${Math.round(ms)} ms` : formatSeconds(ms)
}

/** How long something took, such as `4 ms`, `231 ms` or `1.2 s`. */
export const formatTaken = (ms: number): string =>
  ms < 1_000 ? `${Math.max(1, Math.round(ms))} ms` : formatSeconds(ms)

const formatSeconds = (ms: number): string =>
  ms < 9_950 ? `${(ms / 1_000).toFixed(1)} s` : `${Math.round(ms / 1_000)} s`

/** Such as `84 kB`, `3.2 MB` or `14 MB`. */
export function formatBytes(bytes: number): string {
  const [unit, size] = SIZES.find(([, size]) => bytes >= 0.9995 * size) ?? (['bytes', 1] as const)
  return `${formatScaled(bytes / size, size > 1_000)} ${unit}`
}

/** Such as `0.9 of 1.4 GB`. */
export function formatShareOf(part: number, whole: number): string {
  const [unit, size] = SIZES.find(([, size]) => whole >= 0.9995 * size) ?? (['bytes', 1] as const)
  if (part < size / 2) return `${formatBytes(part)} of ${formatBytes(whole)}`
  return `${formatScaled(part / size, size > 1)} of ${formatScaled(whole / size, size > 1)} ${unit}`
}

const SIZES = [
  ['TB', 1e12],
  ['GB', 1e9],
  ['MB', 1e6],
  ['kB', 1e3],
] as const

const formatScaled = (value: number, hasDecimal: boolean): string =>
  hasDecimal && value > 0 && value < 9.95 ? value.toFixed(1) : String(Math.round(value))

/** Such as `a, b and c`. */
export const formatList = (items: readonly string[], conjunction = 'and'): string =>
  items.length < 2
    ? items.join('')
    : `${items.slice(0, -1).join(', ')} ${conjunction} ${items.at(-1)}`

/** Such as `three`. Numbers above nine are digits. */
export const formatWord = (count: number): string =>
  ['no', 'one', 'two', 'three', 'four', 'five', 'six', 'seven', 'eight', 'nine'][count] ??
  String(count)

export const capitalize = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)

/** Local time, such as `12:07:06`. */
export const formatClock = (at: Time): string => new Date(at).toTimeString().slice(0, 8)

/** Such as `b’s disk`. */
export const possessive = (id: NodeId): string => `${id}’s`

/** A message as a sentence. An id at its start keeps its case. */
export const formatSentence = (text: string): string =>
  `${text.replace(/^(a|the|this|no) /, capitalize).replace(/`|\.$/g, '')}.`

/** The id of a replica: a host name, and 16 digits for its disk. In a path or in quotes, it must stay whole. */
const REPLICA_ID = /(?<![\w./'"-])([\w.-]+)-([\da-f]{4})[\da-f]{12}(?![\w-])/g

/** Shortens the ids of replicas in a text. Host names differ most at their end, where a pod has five random characters. */
export const shortId = (text: string): string =>
  text.replace(REPLICA_ID, (_, host: string, disk: string) => {
    const end = /-([a-z\d]{5})$/.exec(host)?.[1] ?? `…${host.slice(-7)}`
    return `${host.length > 8 ? end : host}-${disk}`
  })

/** Replicas call a learner a standby. */
export const roleName = (role: string, hasReplicas: boolean): string =>
  hasReplicas && role === 'learner' ? 'standby' : role
