import { getHeapStatistics } from 'node:v8'
import { firstValueFrom } from 'rxjs'
import { ConfigError, isRaftError, msgpack } from 'rxraft'
import { coordinate } from 'rxraft/coordination'
import type {
  CoordinationQuery,
  CoordinationQueryResult,
  CoordinationResult,
  JobFailure,
  JobInfo,
  StoredSchedule,
} from 'rxraft/coordination'
import { askInSteps } from 'rxraft/internal'
import { sendLarge } from '../http/outflow.ts'
import { choiceParam, integerParam, queryOptionsOf } from '../http/parameters.ts'
import { json, refuse, type HttpReply } from '../http/replies.ts'
import type { RequestContext } from '../http/requestContext.ts'
import type { AnyNode } from '../anyNode.ts'
import { routesOf, type Routes } from '../http/routes.ts'
import { plain } from '../http/values.ts'
import { MAX_NAME_BYTES } from '../names.ts'
import { JOB_STATES } from './columns.ts'

export interface JobServices {
  readonly node: AnyNode
  readonly limits?: { refusal(): Error | undefined } | undefined
}

export const jobRoutes = (services: JobServices): Routes =>
  routesOf(services, {
    '/coordination': { GET: listCoordination },
    '/jobs': { GET: listJobs, DELETE: changeJob('remove') },
    '/jobs/retry': { POST: changeJob('retry') },
    '/jobs/retry-all': { POST: changeAll('retry') },
    '/jobs/remove-all': { POST: changeAll('remove') },
    '/schedules': { GET: listSchedules, DELETE: changeSchedule('deleteSchedule') },
    '/schedules/run': { POST: changeSchedule('runSchedule') },
  })

/** Queues, schedules and locks. Without a prefix, all that the client may read. */
async function listCoordination(
  service: JobServices,
  { params, response, right }: RequestContext,
): Promise<undefined> {
  const name = params.get('prefix') ? nameIn(params, 'prefix') : (right?.prefix ?? '')
  // The result itself can be large. So a small query waits for the leader, and this one for memory.
  await ask<'overview'>(service, params, { type: 'overview', name: '\uffff' })
  return sendLarge(response, async () =>
    json(200, await ask<'overview'>(service, STALE, { type: 'overview', name })),
  )
}

const STALE = new URLSearchParams({ consistency: 'stale' })

async function listJobs(
  service: JobServices,
  { params, response }: RequestContext,
): Promise<undefined> {
  const name = nameIn(params, 'queue')
  const state = choiceParam(params, 'state', JOB_STATES)
  const limit = integerParam(params.get('limit'), 'limit', 1, 10_000) ?? 100
  const offset = integerParam(params.get('offset'), 'offset', 0) ?? 0
  const list = (page: { limit: number; offset?: number }, after: string | null | undefined) =>
    ask<'jobs' | 'jobsAfter'>(service, STALE, {
      ...{ name, state, ...page },
      ...(after ? { type: 'jobsAfter', after } : { type: 'jobs' }),
    }).catch((error: unknown) => {
      throw isRaftError(error) && error.code === 'config'
        ? refuse(400, 'bad-parameter', error.message)
        : error
    })
  await ask<'counts'>(service, params, { type: 'counts', name })
  return sendLarge(response, async () => {
    const jobs = await list({ limit, offset }, params.get('after'))
    const more = jobs.length > 0 && (await list({ limit: 1 }, jobs.at(-1)!.cursor)).length > 0
    return json(200, { jobs: decodeJobs(service.node, jobs), more })
  })
}

const changeJob =
  (type: 'retry' | 'remove') =>
  async (service: JobServices, { params }: RequestContext): Promise<HttpReply> => {
    const name = nameIn(params, 'queue')
    const id = integerParam(params.get('id') ?? '', 'id', 1)!
    const missing = () => refuse(404, 'not-found', `the queue "${name}" has no job ${id}`)
    // A job proves that coordination is in use, and so that all members know the command.
    const { job } = await ask<'job'>(service, params, { type: 'job', name, id })
    if (job === undefined) throw missing()
    const result: unknown = await service.node.apply([
      'coordination',
      { type, name, id, at: Date.now() },
    ])
    if ((result as CoordinationResult<typeof type>).value) return json(200, { queue: name, id })
    if (type === 'remove') throw missing()
    throw refuse(
      409,
      'not-failed',
      `job ${id} of "${name}" has not failed: only failed jobs can be retried`,
    )
  }

const changeAll =
  (type: 'retry' | 'remove') =>
  async (service: JobServices, { params }: RequestContext): Promise<HttpReply> => {
    const name = nameIn(params, 'queue')
    if (type === 'remove' && !params.has('state')) {
      throw refuse(
        400,
        'bad-parameter',
        `state is missing: it should be one of ${JOB_STATES.join(', ')}`,
      )
    }
    const state = type === 'retry' ? 'failed' : choiceParam(params, 'state', JOB_STATES)
    // As above, a job proves that coordination is in use.
    const counts = await ask<'counts'>(service, params, { type: 'counts', name })
    if (counts[state] === 0) return json(200, { queue: name, count: 0 })
    const queue = coordinate(service.node, { timeout: PORTION_TIMEOUT }).queue(name)
    const count = await (type === 'retry' ? queue.retryAll() : queue.removeAll(state)).catch(
      (error: unknown) => {
        throw error instanceof ConfigError ? refuse(409, 'upgrade-needed', error.message) : error
      },
    )
    return json(200, { queue: name, count })
  }

/** Milliseconds for each command of a bulk change: less than a client waits. */
const PORTION_TIMEOUT = 3000

async function listSchedules(
  service: JobServices,
  { params, response }: RequestContext,
): Promise<undefined> {
  const name = nameIn(params, 'queue')
  const limit = integerParam(params.get('limit'), 'limit', 1, 10_000) ?? 100
  const after = params.get('after') ? nameIn(params, 'after') : ''
  const list = (page: { limit: number; after: string }) =>
    ask<'storedSchedules'>(service, STALE, { type: 'storedSchedules', name, ...page })
  await ask<'counts'>(service, params, { type: 'counts', name })
  return sendLarge(response, async () => {
    const rows = await list({ limit, after })
    const more = rows.length > 0 && (await list({ limit: 1, after: rows.at(-1)!.name })).length > 0
    return json(200, { schedules: decodeSchedules(service.node, rows), more })
  })
}

const changeSchedule =
  (type: 'runSchedule' | 'deleteSchedule') =>
  async (service: JobServices, { params }: RequestContext): Promise<HttpReply> => {
    const [queue, name] = [nameIn(params, 'queue'), nameIn(params, 'name')]
    const address = { name: queue, schedule: name }
    const missing = () =>
      refuse(404, 'not-found', `the queue "${queue}" has no stored schedule "${name}"`)
    // A stored schedule proves that all members know the command.
    const found = await ask<'storedSchedule'>(service, params, {
      type: 'storedSchedule',
      ...address,
    })
    if (found.schedule === undefined) throw missing()
    const isRun = type === 'runSchedule'
    const refusal = isRun && service.limits?.refusal()
    if (refusal) throw refusal
    const command = { type, ...address, ...(isRun ? { at: Date.now() } : { removeJobs: false }) }
    const result: unknown = await service.node.apply(['coordination', command])
    const { value } = result as CoordinationResult<typeof type>
    if (!value) throw missing()
    return json(200, { queue, name, ...(isRun && { id: value }) })
  }

const ask = async <T extends CoordinationQuery['type']>(
  service: JobServices,
  params: URLSearchParams,
  sent: CoordinationQuery & { readonly type: T },
) =>
  (await firstValueFrom(
    askInSteps(
      sent,
      (step) => service.node.query(['coordination', step], queryOptionsOf(params)),
      service.node.scheduler,
    ),
  )) as CoordinationQueryResult<T>

function nameIn(params: URLSearchParams, parameter: string): string {
  const name = params.get(parameter) ?? ''
  if (name !== '' && name.length <= MAX_NAME_BYTES) return name
  throw refuse(
    400,
    'bad-parameter',
    `${parameter} has ${name.length} characters: it should have 1 to ${MAX_NAME_BYTES}`,
  )
}

const codec = msgpack<unknown>()

/** The memory for the decoded values of one list. */
const listMemory = (): number => Math.min(64 * 2 ** 20, getHeapStatistics().heap_size_limit / 16)

/** Shows bytes that are malformed or take too much memory as they are, so that an operator can remove their job. */
function listDecoder({ tools }: AnyNode) {
  let left = listMemory()
  return (bytes: Uint8Array | undefined): unknown => {
    if (bytes === undefined || bytes.length === 0) return undefined
    try {
      const memory = tools.memoryOf(bytes)
      if (memory > left) return plain(bytes)
      left -= memory
      return plain(codec.decode(bytes))
    } catch {
      return plain(bytes)
    }
  }
}

/** The `next` of a schedule that names no later time. */
const LAST_DATE = 8.64e15

function decodeSchedules(
  node: AnyNode,
  rows: CoordinationQueryResult<'storedSchedules'>,
): StoredSchedule[] {
  const decode = listDecoder(node)
  return rows.map(({ name, timing, job, last, next, dropped }) => ({
    ...{ name, ...timing, ...job, last },
    ...(dropped && { dropped }),
    value: decode(job.value),
    next: next < LAST_DATE ? next : undefined,
  }))
}

function decodeJobs(node: AnyNode, jobs: CoordinationQueryResult<'jobs'>): JobInfo[] {
  const decode = listDecoder(node)
  return jobs.map(({ encodedFailure, ...job }) => ({
    ...job,
    failure: decode(encodedFailure) as JobFailure | undefined,
    value: decode(job.value),
    progress: decode(job.progress),
    result: decode(job.result),
  }))
}
