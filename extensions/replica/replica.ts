import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'
import { resolve } from 'node:path'
import { combineLatest, filter, firstValueFrom, of, throwIfEmpty } from 'rxjs'
import { ConfigError, Stopped, type Transport, type WithTypes } from 'rxraft'
import { file } from 'rxraft/storage/file'
import { checkCount, checkNames, MAX_VOTERS, PASSED_ON } from './checks.ts'
import { createReplica } from './createReplica.ts'
import { awaitDirectory, readDirectory, writeSaved, type Found } from './directory.ts'
import { createNetwork, DEFAULT_CLUSTER } from './network.ts'
import type { ReplicaFor, ReplicaNode } from './node.ts'
import type { DurableReplicaOptions, ReplicaOptions } from './options.ts'
import { firstSaved, newId } from './rules/profile.ts'
import { MAX_ADDRESSES } from './rules/survey.ts'

const CLUSTER_OPTIONS = ['secret', 'tls', 'bootstrap'] as const

/**
 * Starts one of several equal processes, which form a cluster and keep it whole.
 *
 * ```ts
 * const node = await replica({ machine, directory: '/data', discover: 'app-peers:7001', secret, handleSignals: true })
 * await node.ready()
 * ```
 *
 * Resolves once directory and port are open, before a cluster exists. Rejects with the errors of the transport `tcp`
 * and of the storage `file`, such as `ConfigError` and `ListenError`. If another process has the directory, it waits up to 60 s for it.
 */
export function replica<S, C, R, Q = never, A = never, T = unknown>(
  options: ReplicaOptions<S, C, R, Q, A> & WithTypes<T>,
): Promise<ReplicaFor<T, C, R, Q, A, S>>
/** Starts a replica whose state machine may be a `DurableMachine`. */
export function replica<S, C, R, Q = never, A = never, T = unknown>(
  options: (ReplicaOptions<S, C, R, Q, A> | DurableReplicaOptions<C, R, Q, A>) & WithTypes<T>,
): Promise<ReplicaFor<T, C, R, Q, A, S>>
export async function replica<S, C, R, Q, A>(
  given: ReplicaOptions<S, C, R, Q, A> | DurableReplicaOptions<C, R, Q, A>,
): Promise<ReplicaNode<C, R, Q, A, S>> {
  const options = given as ReplicaOptions<S, C, R, Q, A>
  checkOwnOptions(options)
  const directory = absolute(options.directory)
  await awaitDirectory(directory, options.log)
  const found = await readDirectory(directory, options.id)
  if (options.discover !== undefined) checkFound(options, found)
  const node = assemble(options, directory, found)
  const listening$ = node.trace$.pipe(
    filter((it) => it.type === 'notice' && it.code === 'listening'),
  )
  const open$ = combineLatest([node.role$, options.discover === undefined ? of(true) : listening$])
  try {
    options.beforeStart?.(node)
    const opened = firstValueFrom(open$.pipe(throwIfEmpty(() => new Stopped('none'))))
    node.connect()
    await opened
    return node
  } catch (error) {
    await node.stop()
    throw error
  }
}

/** Throws `ConfigError` for options that `replica()` would refuse with any directory. Opens nothing. */
export function checkReplicaOptions<S, C, R, Q = never, A = never>(
  given: ReplicaOptions<S, C, R, Q, A> | DurableReplicaOptions<C, R, Q, A>,
): void {
  const options = given as ReplicaOptions<S, C, R, Q, A>
  checkOwnOptions(options)
  assemble(options, options.directory, {})
}

function checkOwnOptions<S, C, R, Q, A>(options: ReplicaOptions<S, C, R, Q, A>): void {
  checkNames('replica', options, options.strict)
  const { voters, bootstrap = false, name = '' } = options
  if (voters !== undefined) checkCount('voters', voters, MAX_VOTERS)
  if (bootstrap !== false) checkCount('bootstrap', bootstrap, MAX_ADDRESSES, ', or false')
  if (typeof name !== 'string') throw new ConfigError('name', name, "a text, such as 'web'")
}

/** The application may change its working directory later. The storage refuses what is no path. */
const absolute = (directory: string): string =>
  typeof directory === 'string' && directory !== '' ? resolve(directory) : directory

function checkFound<S, C, R, Q, A>(options: ReplicaOptions<S, C, R, Q, A>, found: Found): void {
  const { id, bootstrap, directory } = options
  const { saved, cluster = DEFAULT_CLUSTER } = found
  if (options.cluster === undefined && cluster !== DEFAULT_CLUSTER)
    throw new ConfigError(
      'cluster',
      undefined,
      `${JSON.stringify(cluster)} on every replica, as in ${directory}`,
    )
  if (id !== undefined && saved === undefined && bootstrap !== false)
    throw new ConfigError(
      'id',
      id,
      `left out, because ${directory} is empty and each disk needs a new id: use \`name\``,
    )
}

function assemble<S, C, R, Q, A>(
  options: ReplicaOptions<S, C, R, Q, A>,
  directory: string,
  found: Found,
): ReplicaNode<C, R, Q, A, S> {
  const { cluster, advertise, machine, voters = 3, bootstrap = voters, strict = false } = options
  const { name = hostname(), wrapTransport = (transport) => transport } = options
  const { saved = firstSaved(options.id ?? newId(name, randomHex()), false) } = found
  const { address, lookups$, probe, createTransport } = createNetwork(options, saved.id)
  const storage = file(directory, {
    strict,
    ...options.file,
    server: saved.id,
    ...(cluster !== undefined && { cluster }),
  })
  const settings = {
    incarnation: randomHex(),
    voters,
    bootstrap,
    isAlone: options.discover === undefined,
    clusterOptions: CLUSTER_OPTIONS.filter((option) => options[option] !== undefined),
    address,
    advertise: typeof advertise === 'function' ? advertise : (own: string) => advertise ?? own,
  }
  const passed = Object.entries(options).filter(([option]) => PASSED_ON.includes(option))
  return createReplica(
    { ...Object.fromEntries(passed), machine, storage },
    { settings, saved, save: (next) => writeSaved(directory, next), lookups$, probe },
    (answer) => {
      const inner = createTransport(answer)
      const wrapped = wrapTransport(inner)
      return Object.assign<Transport, Transport>((outbound) => wrapped(outbound), inner)
    },
  )
}

const randomHex = (): string => randomBytes(8).toString('hex')
