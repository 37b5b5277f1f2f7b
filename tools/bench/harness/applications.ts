/** Processes of an application, which the suites `writes`, `container` and `table` drive. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { RowRange } from '../subjects/application/actions.ts'
import type { Settings } from '../subjects/application/settings.ts'
import { launch, type Environment, type Server } from './server.ts'

/** A call must answer within two minutes. */
const ROWS_PER_FILL = 100_000
const POLL_MS = 250

export const launchAll = (
  ports: readonly number[],
  settings: Settings,
  place: Environment,
): Server[] => launchScript('rxraft', 'application/rxraft.ts', ports, settings, place)

/** `script` is that of a `Subject`. */
export function launchScript(
  name: string,
  script: string,
  ports: readonly number[],
  settings: Settings,
  place: Environment,
): Server[] {
  const members = ports.map((port, i) => ({ id: `s${i + 1}`, port }))
  const mode = JSON.stringify(settings)
  const subject = { name, script, mode }
  const { directory } = place
  return members.map(({ id }) =>
    launch(subject, { id, members, joins: false, directory, mode }, place),
  )
}

/** Returns the position of the leader. */
export const startAll = async (servers: readonly Server[]): Promise<number> =>
  (await Promise.all(servers.map((server) => server.call('start')))).indexOf(true)

export const actAll = <T>(servers: readonly Server[], action: string, argument?: unknown) =>
  Promise.all(servers.map((server) => server.call('act', action, argument) as Promise<T>))

export async function fill(server: Server, rows: number): Promise<void> {
  for (let from = 0; from < rows; from += ROWS_PER_FILL) {
    const range: RowRange = { from, to: Math.min(rows, from + ROWS_PER_FILL) }
    await server.call('act', 'fill', range)
  }
}

/** Returns the writes a second that the callers make while `during` runs. */
export async function underLoad(
  servers: readonly Server[],
  callers: number,
  during: () => Promise<unknown>,
): Promise<number> {
  await actAll(servers, 'beginLoad', callers / servers.length)
  await during()
  return (await actAll<number>(servers, 'endLoad')).reduce((sum, one) => sum + one)
}

export async function using<T>(
  servers: Server[],
  work: (servers: Server[]) => Promise<T>,
): Promise<T> {
  try {
    return await work(servers)
  } finally {
    await Promise.all(servers.map((server) => server.stop()))
  }
}

/** Resolves when each server has written another snapshot, by the default rules. */
export async function nextSnapshots(servers: readonly Server[]): Promise<void> {
  const indexes = () => actAll<number>(servers, 'snapshotIndex')
  const before = await indexes()
  while ((await indexes()).some((index, i) => index === before[i])) await sleep(POLL_MS)
}
