import { asyncScheduler, firstValueFrom, timer } from 'rxjs'
import { ConfigError, DirectoryLocked, StorageError } from 'rxraft'
import type { SharedDirectory } from 'rxraft/storage/file'
import { bootstrapOf } from '../bootstrapOption.ts'
import { WAIT_MS, type Directory } from '../directory.ts'
import { DEFAULT_CLUSTER } from '../network.ts'
import { list } from '../rules/doubts.ts'
import { candidates, hasCluster, type Place } from '../rules/places.ts'
import type { Saved } from '../rules/profile.ts'
import type { Settings } from '../rules/state.ts'
import type { AnyOptions } from '../start.ts'

const RETRY_MS = 50

type Allowed = Pick<Settings, 'bootstrap' | 'bootstrapUntil'>

export interface TakenPlace {
  readonly number: number
  readonly directory: Directory
  /** No cluster exists in the shared directory, and only this process can begin one. */
  readonly isFirst: boolean
}

/** Locks the best free place that is not `avoided`. While the first process begins the cluster, it waits for that. */
export async function takePlace(
  shared: SharedDirectory<Saved>,
  claim: (path: string) => Promise<Directory>,
  options: AnyOptions,
  avoided: readonly number[],
): Promise<TakenPlace> {
  const allowed = bootstrapOf(options)
  const deadline = asyncScheduler.now() + WAIT_MS
  while (asyncScheduler.now() < deadline) {
    const places = await shared.places()
    checkOneCluster(places)
    checkName(places, options.cluster)
    for (const number of candidates(places).filter((it) => !avoided.includes(it))) {
      await shared.add(number)
      const directory = await claim(shared.pathOf(number)).catch(unlessLocked)
      if (directory === undefined) continue
      try {
        return { number, directory, isFirst: await settle(shared, number, directory, allowed) }
      } catch (error) {
        await directory.release()
        throw error
      }
    }
    await firstValueFrom(timer(RETRY_MS))
  }
  throw new DirectoryLocked(shared.path)
}

export function unlessLocked(error: unknown): undefined {
  if (!(error instanceof DirectoryLocked)) throw error
}

/** Looks again, now that the lock is held, and removes the ports of killed processes. Resolves with `isFirst`. */
async function settle(
  shared: SharedDirectory<Saved>,
  own: number,
  { findings }: Directory,
  allowed: Allowed,
): Promise<boolean> {
  const ports = await shared.ports()
  const places = await shared.places()
  const others = places.filter(({ number, isTaken }) => isTaken && number !== own)
  for (const { place, port } of ports)
    if (others.every(({ number }) => number !== place)) await shared.withdraw(place, port)
  if (places.length > 1) return false
  if (!hasCluster(places) && findings.term === 0 && findings.damage === undefined)
    await checkNoData(shared, allowed)
  return allowed.bootstrap !== false
}

/** A new cluster would hide data that the user expects to go on. */
async function checkNoData(
  shared: SharedDirectory<Saved>,
  { bootstrap, bootstrapUntil }: Allowed,
): Promise<void> {
  const servers = await shared.servers()
  if (servers.length > 0)
    throw new ConfigError(
      'directory',
      shared.path,
      `one without other servers in it, but it has ${list(servers)}. To go on with their cluster, stop them, and rename them to replica-2, replica-3 and so on`,
    )
  if (bootstrap !== false) return
  const reason = `for the first start, because ${shared.path} has no cluster. If it should have one, check that its volume is mounted`
  throw bootstrapUntil === undefined
    ? new ConfigError('bootstrap', false, `left out ${reason}`)
    : new ConfigError('bootstrap.until', bootstrapUntil, `in the future ${reason}`)
}

/** A process with another name would write it into its place, and every later one would be refused there. */
function checkName(places: readonly Place[], given: string | undefined): void {
  const known = places.filter(({ server }) => server !== undefined)
  const { cluster = DEFAULT_CLUSTER, path } =
    known.find(({ identity }) => identity) ?? known[0] ?? {}
  if (path === undefined || cluster === (given ?? DEFAULT_CLUSTER)) return
  const expected = cluster === DEFAULT_CLUSTER ? 'left out' : JSON.stringify(cluster)
  throw new ConfigError('cluster', given, `${expected} in every process, as in ${path}`)
}

/** A restore or a recovery in one place makes a cluster that the others do not belong to. */
function checkOneCluster(places: readonly Place[]): void {
  const [one, ...others] = places.filter(({ identity }) => identity !== undefined)
  const other = others.find(({ identity }) => identity !== one!.identity)
  if (other === undefined) return
  throw new StorageError(
    `${one!.path} and ${other.path} have the data of different clusters, as after a restore or a recovery. Nothing was changed. Go on with one place alone: see docs/reference/replicas.md#lost-places`,
  )
}
