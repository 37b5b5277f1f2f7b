import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'
import { resolve } from 'node:path'
import {
  asyncScheduler,
  combineLatest,
  EMPTY,
  endWith,
  filter,
  firstValueFrom,
  ignoreElements,
  of,
  Subject,
  takeUntil,
  tap,
  throwIfEmpty,
} from 'rxjs'
import {
  ConfigError,
  defaultLog,
  Stopped,
  type NodeId,
  type Notice,
  type Storage,
  type Transport,
  type WithTypes,
} from 'rxraft'
import { file, type FileOptions } from 'rxraft/storage/file'
import { checkCount, checkNames, MAX_VOTERS, PASSED_ON } from './checks.ts'
import { createReplica } from './createReplica.ts'
import { heal, isDamage } from './damage.ts'
import { claim, firstSavedIn, lostIdentity, savedIn, type Directory } from './directory.ts'
import type { World } from './loop.ts'
import { createNetwork, DEFAULT_CLUSTER } from './network.ts'
import type { ReplicaFor, ReplicaNode } from './node.ts'
import type { DurableReplicaOptions, ReplicaOptions } from './options.ts'
import { firstSaved, newId, type Saved } from './rules/profile.ts'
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
 * If its files are damaged, it waits up to 10 s for a leader that can do without it, sets them aside, and takes a new id.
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
  // Wrong options for the network create no directory.
  createNetwork(options, idFor(options))
  const open = () => claimFor(options)
  let directory = await open()
  let damage: Error | undefined = directory.findings.damage
  if (mayHeal(options)) damage ??= lostIdentity(directory)
  if (damage === undefined) {
    try {
      return await start(options, directory)
    } catch (error) {
      if (!isDamage(error) || !mayHeal(options)) throw error
      damage = error
      directory = await open()
    }
  }
  await healFor(options, directory, damage).finally(() => directory.release())
  return start(options, await open())
}

/** Resolves once the port is open and the record is saved. Frees the directory after an error. */
async function start<S, C, R, Q, A>(
  options: ReplicaOptions<S, C, R, Q, A>,
  directory: Directory,
): Promise<ReplicaNode<C, R, Q, A, S>> {
  let node: ReplicaNode<C, R, Q, A, S> | undefined
  try {
    const saved$ = new Subject<true>()
    const { findings } = directory
    if (findings.damage !== undefined) throw findings.damage
    const found = savedIn(directory, options.id)
    if (options.discover !== undefined) checkFound(options, found, findings.cluster)
    const saved = found ?? firstSavedIn(findings, idFor(options))
    node = assemble(options, directory.storage(saved.id), {
      saved,
      save: (next) => directory.save(next).pipe(tap({ complete: () => saved$.next(true) })),
      noteLoss: (error) => mayHeal(options) && directory.noteLoss(error),
    })
    const listening$ = node.trace$.pipe(
      filter((it) => it.type === 'notice' && it.code === 'listening'),
    )
    const open$ = combineLatest([
      node.role$,
      saved$.pipe(takeUntil(node.role$.pipe(ignoreElements(), endWith(true)))),
      options.discover === undefined ? of(true) : listening$,
    ])
    options.beforeStart?.(node)
    const opened = firstValueFrom(open$.pipe(throwIfEmpty(() => new Stopped('none'))))
    node.connect()
    await opened
    return node
  } catch (error) {
    await node?.stop()
    await directory.release()
    throw error
  }
}

type AnyOptions = Omit<ReplicaOptions<never, never, never>, 'machine' | 'codec' | 'beforeStart'>

const mayHeal = ({ discover, id }: AnyOptions): boolean =>
  discover !== undefined && id === undefined

const idFor = ({ id, name = hostname() }: AnyOptions): NodeId => id ?? newId(name, randomHex())

/** For the notices before a node exists. The node refuses a value that is no function. */
const logOf = ({ log = defaultLog('replica') }: AnyOptions): ((notice: Notice) => void) =>
  typeof log === 'function' ? log : () => {}

const fileOptionsOf = ({ strict = false, file, cluster }: AnyOptions): FileOptions => ({
  strict,
  ...file,
  ...(cluster !== undefined && { cluster }),
})

const claimFor = (options: AnyOptions): Promise<Directory> =>
  claim(absolute(options.directory), fileOptionsOf(options), mayHeal(options), logOf(options))

async function healFor<S, C, R, Q, A>(
  options: ReplicaOptions<S, C, R, Q, A>,
  directory: Directory,
  damage: Error,
): Promise<void> {
  // No file moves for a start that would fail anyway.
  checkReplicaOptions(options)
  const { machine, scheduler = asyncScheduler } = options
  const network = createNetwork(options, idFor(options))
  const context = { options, machine, scheduler, incarnation: randomHex(), log: logOf(options) }
  await heal(directory, damage, { ...network, ...context })
}

/** Throws `ConfigError` for options that `replica()` would refuse with any directory. Opens nothing. */
export function checkReplicaOptions<S, C, R, Q = never, A = never>(
  given: ReplicaOptions<S, C, R, Q, A> | DurableReplicaOptions<C, R, Q, A>,
): void {
  const options = given as ReplicaOptions<S, C, R, Q, A>
  checkOwnOptions(options)
  const saved = firstSaved(idFor(options), false)
  const storage = file(options.directory, { ...fileOptionsOf(options), server: saved.id })
  assemble(options, storage, { saved, save: () => EMPTY, noteLoss: () => {} })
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

function checkFound(
  options: AnyOptions,
  saved: Saved | undefined,
  cluster = DEFAULT_CLUSTER,
): void {
  const { id, bootstrap, directory } = options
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
  storage: Storage,
  disk: Pick<World, 'saved' | 'save' | 'noteLoss'>,
): ReplicaNode<C, R, Q, A, S> {
  const { advertise, machine, voters = 3, bootstrap = voters } = options
  const { wrapTransport = (transport) => transport } = options
  const { address, lookups$, probe, createTransport } = createNetwork(options, disk.saved.id)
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
    { settings, ...disk, lookups$, probe },
    (answer) => {
      const inner = createTransport(answer)
      const wrapped = wrapTransport(inner)
      return Object.assign<Transport, Transport>((outbound) => wrapped(outbound), inner)
    },
  )
}

const randomHex = (): string => randomBytes(8).toString('hex')
