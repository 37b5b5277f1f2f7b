import { Logger } from '@nestjs/common'
import type { Observable } from 'rxjs'
import { combine, ConfigError, type Machine } from 'rxraft'
import { defaultLog } from 'rxraft/internal'
import { admin, type Admin } from 'rxraft/admin'
import { coordinate, coordination, type Coordinator } from 'rxraft/coordination'
import {
  leaveInSteps,
  replica,
  replicaInMemory,
  type ReplicaNode,
  type ReplicaOptions,
} from 'rxraft/replica'
import {
  checkOptions,
  type RaftModuleOptions,
  type RaftTestOptions,
  type RaftThreadOptions,
} from './options.ts'

/** What the module runs in one application. */
export interface Server {
  readonly node: ReplicaNode<unknown, unknown, unknown, unknown>
  /** A module with `thread` may not know it. */
  readonly machine: object | undefined
  readonly coordinator: Coordinator
  readonly admin: { readonly path: string; readonly handler: Admin } | undefined
  readonly webSockets: RaftModuleOptions['webSockets']
  /** Begins `node.leave()`. Resolves when the work has ended, with a stream that emits when the time is up. */
  readonly beginLeave: () => Promise<Observable<unknown>>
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

/** Does not wait for a cluster, because the health checks must answer while it forms. */
export async function startServer(
  root: RaftModuleOptions | RaftThreadOptions | undefined,
  test: RaftTestOptions | undefined,
): Promise<Server> {
  const isInThread = root !== undefined && 'thread' in root
  const options = {
    ...(isInThread && test ? withoutThread(root, test) : root),
    ...test,
  } as RaftTestOptions
  checkOptions(options)
  if (test !== undefined && test.machine === undefined && isDurable(root?.machine))
    throw new ConfigError(
      'the machine of RaftModule.forTest',
      undefined,
      "one with a new database, so that the test leaves the application's alone",
    )
  const { admin: served, coordinate: coordinating, leave, webSockets, ...rest } = options
  const { node, machine } = await (isInThread && !test
    ? startInThread(rest as RaftThreadOptions)
    : startHere(rest, test !== undefined))
  try {
    const beginLeave = leaveInSteps(node, leave)
    // Every replica whose machine has coordination must serve it, also without a handler.
    const coordinator = coordinate(node, coordinating)
    // A failed node never starts again. Without a callback, its error ends the process.
    node.role$.subscribe()
    return {
      node,
      machine,
      coordinator,
      beginLeave,
      webSockets,
      admin: served && adminOf(node, served),
    }
  } catch (error) {
    await node.stop()
    throw error
  }
}

async function startHere(options: RaftTestOptions, isTest: boolean) {
  const { machine = combine(coordination), log = nestLog() } = options
  const given = { ...options, machine, log } as AnyOptions
  return { machine, node: await (isTest ? replicaInMemory(given) : replica(given)) }
}

async function startInThread({ thread, machine, ...options }: RaftThreadOptions) {
  const { startThread } = await import('rxraft/thread')
  return {
    machine,
    node: (await startThread(thread, options)) as unknown as Server['node'],
  }
}

/** A test runs its node in memory, and loads no module. */
function withoutThread(root: RaftThreadOptions, test: RaftTestOptions): RaftTestOptions {
  const { machine, admin, webSockets, coordinate, leave, codec } = root
  if ((test.machine ?? machine) === undefined)
    throw new ConfigError(
      'the machine of RaftModule.forTest',
      undefined,
      'given, because a test starts no thread',
    )
  return { machine, admin, webSockets, coordinate, leave, ...(codec && { codec }) }
}

function nestLog(): ReturnType<typeof defaultLog> {
  const logger = new Logger('rxraft')
  return defaultLog('', (line) => logger.warn(line.replace(/^rxraft : /, '')))
}

const adminOf = (
  node: Server['node'],
  { path, ...options }: NonNullable<RaftModuleOptions['admin']>,
): Server['admin'] => ({ path, handler: admin(node, options) })
