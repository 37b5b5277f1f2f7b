import type { NodeId, Shortage } from '../../lib/protocol/types.ts'
import type { MemoryUsage } from '../../lib/types/toolTypes.ts'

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

const useOf = ({ used, size, kind }: MemoryUsage): string =>
  `${inMiB(used)} of ${inMiB(size)} of ${PLACES[kind]} are in use`

export const highMessage = (usage: MemoryUsage, largest: string): string =>
  `this server is short of memory: ${useOf(usage)}${largest}. Delete data, or ${REMEDIES[usage.kind]}. ` +
  'Only commands with `grows: true` are refused in time, and others can end all servers'

export const fullMessage = (usage: MemoryUsage, largest: string): string =>
  `this server is full: ${useOf(usage)}${largest}. The cluster refuses new jobs, schedules, shared values and commands with \`grows\`. ` +
  `Delete data, let workers finish their jobs, or ${REMEDIES[usage.kind]}`

export const freedMessage = (usage: MemoryUsage): string =>
  `this server has room again: ${useOf(usage)}`
