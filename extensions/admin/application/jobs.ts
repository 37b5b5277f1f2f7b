import { firstValueFrom } from 'rxjs'
import type { AnyNode } from '../anyNode.ts'
import { jobRoutes } from '../coordination/routes.ts'
import { currentStatus } from '../currentStatus.ts'
import { refuse } from '../http/replies.ts'
import type { Handler, Routes } from '../http/routes.ts'

/** Errors of the node, which say nothing about its machine. */
const UNDECIDED = [
  'timeout',
  'not-caught-up',
  'not-leader',
  'no-state',
  'stopped',
  'overloaded',
  'diverged',
]

/**
 * Returns a function that says whether the machine has coordination. It asks the machine once for
 * each version, because the parts of one in a worker thread are out of sight.
 */
export function detectJobs(node: AnyNode): () => Promise<boolean> {
  const known = new Map<number, boolean>()
  const ask = async (): Promise<boolean> => {
    const query = ['coordination', { type: 'overview', name: '\uffff' }]
    try {
      const result = await firstValueFrom(
        node.query(query, { consistency: 'stale', timeout: 1_000 }),
      )
      return ['queues', 'schedules', 'locks'].every((list) =>
        Array.isArray(Reflect.get(Object(result) as object, list)),
      )
    } catch (error) {
      if (UNDECIDED.includes(String((error as { code?: string } | undefined)?.code))) throw error
      return false
    }
  }
  return async () => {
    const { machineVersion } = currentStatus(node)
    if (!known.has(machineVersion)) known.set(machineVersion, await ask())
    return known.get(machineVersion)!
  }
}

/** The routes for jobs. A machine without coordination never gets their commands. */
export function optionalJobRoutes(node: AnyNode, hasJobs: () => Promise<boolean>): Routes {
  const checked =
    (handle: Handler): Handler =>
    async (call) => {
      if (await hasJobs()) return handle(call)
      throw refuse(
        404,
        'not-found',
        'this machine has no jobs: combine it with rxraft/coordination',
      )
    }
  return Object.fromEntries(
    Object.entries(jobRoutes({ node })).map(([path, methods]) => [
      path,
      new Map([...methods].map(([method, handle]) => [method, checked(handle)])),
    ]),
  )
}

/** The dashboard names queues and locks. The application's own commands stay private. */
export function namesIn(command: unknown): string[] {
  if (!Array.isArray(command) || command[0] !== 'coordination') return []
  const { name } = Object(command[1]) as { readonly name?: unknown }
  return typeof name === 'string' ? [name] : []
}
