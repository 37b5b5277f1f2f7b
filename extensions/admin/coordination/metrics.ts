import { catchError, firstValueFrom, of, type Observable } from 'rxjs'
import type { Overview, QueueInfo } from 'rxraft/coordination'
import { askInSteps } from 'rxraft/internal'
import type { Family } from 'rxraft/metrics'
import type { AnyNode } from '../anyNode.ts'
import { DROP_REASONS, JOB_STATES } from './columns.ts'

/** Each schedule that runs jobs has a queue, and thousands of labels would flood Prometheus. */
const MAX_NAMED = 200
/** Milliseconds. A server that has no state yet must still give its other metrics. */
const TIMEOUT = 100

type Read = (queue: QueueInfo) => number | undefined

const COUNTERS: readonly (readonly [name: string, help: string, read: Read])[] = [
  ['started', 'Jobs that have had their first start.', ({ totals }) => totals?.started],
  [
    'wait_seconds',
    'Time from adding to the first start.',
    ({ totals }) => totals && totals.waitTime / 1000,
  ],
  ['attempts', 'Attempts that ended with a result or an error.', ({ totals }) => totals?.ended],
  ['run_seconds', 'Duration of those attempts.', ({ totals }) => totals && totals.runTime / 1000],
  ['completed', 'Jobs that were done.', ({ completed }) => completed],
  ['errors', 'Attempts that ended with an error.', ({ totals }) => totals?.errors],
  ['losses', 'Attempts whose process died or fell silent.', ({ totals }) => totals?.losses],
  ['failures', 'Jobs that failed for good.', ({ totals }) => totals?.failures],
]

/** The queues as this server has them. Those whose names the client may not read count together, without a name. */
export async function jobMetrics(node: AnyNode, prefix = ''): Promise<Family[]> {
  const ask = (step: object) =>
    node.query(['coordination', step], {
      consistency: 'stale',
      timeout: TIMEOUT,
    }) as Observable<Overview>
  const overview$ = askInSteps({ type: 'overview', name: '' }, ask, node.scheduler)
  const overview = await firstValueFrom(overview$.pipe(catchError(() => of(undefined))))
  return overview === undefined ? [] : familiesOf(groupsOf(overview.queues, prefix), Date.now())
}

type Group = readonly [name: string, queues: readonly QueueInfo[]]

function groupsOf(queues: readonly QueueInfo[], prefix: string): Group[] {
  const named = new Set(queues.filter(({ name }) => name.startsWith(prefix)).slice(0, MAX_NAMED))
  const others = queues.filter((queue) => !named.has(queue))
  return [...[...named].map((queue): Group => [queue.name, [queue]]), ['', others]]
}

function familiesOf(groups: readonly Group[], now: number): Family[] {
  const samples = (read: Read, labels = {}, join = (a: number, b: number) => a + b) =>
    groups.map(([queue, queues]) => ({
      labels: { queue, ...labels },
      value: queues.reduce((value, info) => join(value, read(info) ?? 0), 0),
    }))
  return [
    {
      name: 'rxraft_jobs',
      type: 'gauge',
      help: 'Jobs in each state.',
      samples: JOB_STATES.flatMap((state) => samples((queue) => queue[state], { state })),
    },
    {
      name: 'rxraft_jobs_oldest_age_seconds',
      type: 'gauge',
      help: 'Time since the oldest job that waits was added.',
      samples: samples(({ oldestAddedAt = now }) => (now - oldestAddedAt) / 1000, {}, Math.max),
    },
    {
      name: 'rxraft_jobs_waiting_seconds',
      type: 'gauge',
      help: 'Time for which the oldest job could have started.',
      samples: samples(({ waitingSince = now }) => (now - waitingSince) / 1000, {}, Math.max),
    },
    {
      name: 'rxraft_jobs_unattended',
      type: 'gauge',
      help: 'Jobs that wait in a queue where some could start, and none runs.',
      samples: samples(({ isUnattended, waiting }) => (isUnattended ? waiting : 0)),
    },
    {
      name: 'rxraft_jobs_schedules',
      type: 'gauge',
      help: 'Stored schedules.',
      samples: samples(({ schedules }) => schedules),
    },
    {
      name: 'rxraft_jobs_schedule_overdue_seconds',
      type: 'gauge',
      help: 'Time since the earliest schedule should have fired.',
      samples: samples(
        ({ nextFiring }) => (nextFiring ? (now - nextFiring) / 1000 : 0),
        {},
        Math.max,
      ),
    },
    {
      name: 'rxraft_jobs_schedule_unplanned',
      type: 'gauge',
      help: 'Whether a stored schedule waits for a server to work out its first firing.',
      samples: samples(({ nextFiring }) => Number(nextFiring === 0), {}, Math.max),
    },
    {
      name: 'rxraft_jobs_dropped_firings_total',
      type: 'counter',
      help: 'Firings of schedules that did not run.',
      samples: DROP_REASONS.flatMap((reason) =>
        samples(({ dropped }) => dropped?.[reason], { reason }),
      ),
    },
    ...COUNTERS.map(([name, help, read]): Family => ({
      name: `rxraft_jobs_${name}_total`,
      type: 'counter',
      help,
      samples: samples(read),
    })),
  ]
}
