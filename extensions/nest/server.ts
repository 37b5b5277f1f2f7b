import { Logger } from '@nestjs/common'
import { catchError, EMPTY } from 'rxjs'
import { combine, ConfigError, defaultLog, type Machine } from 'rxraft'
import { admin, type Admin } from 'rxraft/admin'
import { coordinate, coordination, type Coordinator } from 'rxraft/coordination'
import { replica, type LeaveOptions, type ReplicaNode, type ReplicaOptions } from 'rxraft/replica'
import { inMemory } from './inMemory.ts'
import { checkOptions, type RaftModuleOptions, type RaftTestOptions } from './options.ts'

/** What the module runs in one application. */
export interface Server {
  readonly node: ReplicaNode<unknown, unknown, unknown, unknown>
  readonly machine: object
  readonly coordinator: Coordinator
  readonly admin: { readonly path: string; readonly handler: Admin } | undefined
  readonly leave: LeaveOptions
}

type AnyOptions = ReplicaOptions<unknown, unknown, unknown, unknown, unknown>

interface Combined {
  readonly parts: Readonly<Record<string, Machine<unknown, unknown, unknown, unknown, unknown>>>
  readonly main: string | undefined
}

export const combinedOf = (machine: object): Combined | undefined =>
  'parts' in machine ? (machine as Combined) : undefined

const isDurable = (machine: object | undefined): boolean =>
  typeof machine === 'object' && 'open' in machine && !('initial' in machine)

/** Does not wait for a cluster, because the probes must answer while it forms. */
export async function startServer(
  root: RaftModuleOptions | undefined,
  test: RaftTestOptions | undefined,
): Promise<Server> {
  const options = { ...root, ...test }
  checkOptions(options)
  if (test !== undefined && test.machine === undefined && isDurable(root?.machine))
    throw new ConfigError(
      'the machine of RaftModule.forTest',
      undefined,
      "one with a new database, so that the test leaves the application's alone",
    )
  const { admin: served, coordinate: coordinating, leave = {}, ...rest } = options
  const { machine = combine(coordination), log = nestLog() } = rest
  const given = { ...rest, machine, log } as AnyOptions
  const node = await (test === undefined ? replica(given) : inMemory(given))
  try {
    const coordinator = coordinatorOf(node, machine, coordinating)
    // A failed node never starts again. Without a callback, its error ends the process.
    node.role$.subscribe()
    return { node, machine, coordinator, leave, admin: served && adminOf(node, served) }
  } catch (error) {
    await node.stop()
    throw error
  }
}

function nestLog(): ReturnType<typeof defaultLog> {
  const logger = new Logger('rxraft')
  return defaultLog('', (line) => logger.warn(line.replace(/^rxraft : /, '')))
}

const adminOf = (
  node: Server['node'],
  { path, ...options }: NonNullable<RaftModuleOptions['admin']>,
): Server['admin'] => ({ path, handler: admin(node, options) })

/** Every replica whose machine has coordination must serve it, and no other machine may get its commands. */
function coordinatorOf(
  node: Server['node'],
  machine: object,
  options: RaftModuleOptions['coordinate'],
): Coordinator {
  if (combinedOf(machine)?.parts.coordination !== undefined) return coordinate(node, options)
  if (!isDurable(machine)) return delegating(refuse)
  // A database hides its parts, so ask it.
  let coordinator: Coordinator | undefined
  const get = (): Coordinator => (coordinator ??= coordinate(node, options))
  const query = ['coordination', { type: 'overview', name: '\uffff' }]
  node
    .query(query, { consistency: 'stale', timeout: Infinity })
    .pipe(catchError(() => EMPTY))
    .subscribe((result) => 'schedules' in Object(result) && get())
  return delegating(get)
}

function refuse(): never {
  throw new ConfigError(
    "the machine's part coordination",
    undefined,
    "there: use combine({ app, ...coordination }, { main: 'app' })",
  )
}

const delegating = (get: () => Coordinator): Coordinator => ({
  schedule: (...args) => get().schedule(...args),
  unschedule: (...args) => get().unschedule(...args),
  lock: (name) => get().lock(name),
  leader: (name) => get().leader(name),
  queue: (name) => get().queue(name),
  limit: (...args) => get().limit(...args),
  deleteLimit: (...args) => get().deleteLimit(...args),
  shared: (name, initial) => get().shared(name, initial),
  overview: (options) => get().overview(options),
})
