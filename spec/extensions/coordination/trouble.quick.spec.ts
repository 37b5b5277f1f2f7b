import { filter, firstValueFrom, NEVER, of, Subject, take, throwError } from 'rxjs'
import type { JobInfo, Overview, QueueInfo } from 'rxraft/coordination'
import { expect, it } from 'vitest'
import { JOB_COLUMNS } from '../../../extensions/admin/coordination/columns.ts'
import { jobMetrics } from '../../../extensions/admin/coordination/metrics.ts'
import { troubleWith } from '../../../extensions/admin/coordination/trouble.ts'
import { createWorld, record } from './world.ts'

function watched() {
  const world = createWorld({ isSlow: true }, { sessionTimeout: 3000 })
  const notices = record(world.servers.node('a').trace$.pipe(filter((it) => it.type === 'notice')))
  return {
    ...world,
    lines: (code: string) => notices.values.flatMap((it) => (it.code === code ? it.message : [])),
    trouble: async () => troubleWith((await world.settle(world.a.overview())).queues, world.now()),
  }
}

it('jobs that fail for good are in the log at once, and then summed up once a minute', async () => {
  const { a, pass, settle, lines, trouble } = watched()
  record(a.queue('mails').work(() => throwError(() => new Error('no\nroute'))))
  await settle(
    a.queue('mails').addAll([1, 2, 3].map((value) => ({ value, attempts: 2, backoff: 10 }))),
  )
  pass(1000)
  expect(lines('job-failed')).toEqual([
    expect.stringMatching(
      /^job 1 of the queue "mails" failed for good. Its field `error` says why$/,
    ),
  ])
  pass(60_000)
  expect(lines('job-failed').slice(1)).toEqual([
    expect.stringContaining('2 jobs failed for good (2 in "mails"). The latest: job 3 '),
  ])
  expect(await trouble()).toEqual(['3 jobs failed in "mails".'])
  expect(await settle(a.queue('mails').counts())).toMatchObject({ totals: { failures: 3 } })
})

it('a lost attempt and a missing worker show, but not a delay or a pause', async () => {
  const { a, b, crash, pass, settle, lines, trouble } = watched()
  record(b.queue('video').work(() => NEVER))
  const [video, later, paused] = [a.queue('video'), a.queue('later'), a.queue('paused')]
  await settle(
    Promise.all([video.add(1), later.add(1, { delay: 15_000 }), paused.pause(), paused.add(1)]),
  )
  pass(100)
  expect(await trouble()).toEqual([])
  crash('b')
  pass(20_000)
  expect(lines('job-lost')).toEqual([
    'job 1 of the queue "video" lost its worker b, which died or fell silent',
  ])
  expect(await trouble()).toEqual([
    'No worker takes 1 job in "video".',
    'Jobs in "video" lost their workers in the last hour.',
  ])
})

it('a queue at its maxRunning lacks no worker, also while a removed job keeps the slot', async () => {
  const { a, b, pass, settle, trouble } = watched()
  const calls = a.queue('calls')
  await settle(calls.setMaxRunning(1))
  await settle(calls.addAll([{ value: 1 }, { value: 2 }]))
  pass(11_000)
  expect(await trouble()).toEqual(['No worker takes 2 jobs in "calls".'])
  record(b.queue('calls').work(() => new Promise(() => undefined), { concurrency: 2 }))
  pass(20_000)
  expect(await trouble()).toEqual([])
  await settle(calls.remove(1))
  expect(await settle(calls.counts())).toMatchObject({ running: 0, waiting: 1 })
  expect(await trouble()).toEqual([])
})

it('a queue lacks no worker while its only slot passes from one worker to the next', async () => {
  const { a, b, pass, settle, servers, now, trouble } = watched()
  const calls = a.queue('calls')
  await settle(calls.setMaxRunning(1))
  const ends$ = new Subject<void>()
  const workers = [a, b].map((it) => record(it.queue('calls').work(() => ends$.pipe(take(1)))))
  await settle(calls.addAll([1, 2, 3, 4, 5].map((value) => ({ value }))))
  pass(20_000)
  const counts = record(
    servers.node('a').liveQuery(['coordination', { type: 'counts', name: 'calls' }]),
  )
  for (let i = 0; i < 4; i++) {
    pass(1000)
    ends$.next()
  }
  pass(1000)
  expect(counts.values.at(-1)).toMatchObject({ completed: 4 })
  expect(troubleWith(counts.values as QueueInfo[], now())).toEqual([])
  for (const worker of workers) worker.stop()
  pass(11_000)
  expect(await trouble()).toEqual(['No worker takes 1 job in "calls".'])
})

it('a stored schedule shows as overdue while no server fires schedules', async () => {
  const { a, on, pass, settle, servers, now } = watched()
  await settle(a.queue('reports').setSchedule('daily', { every: 10_000 }, 1))
  await settle(a.queue('ended').setSchedule('once', { every: 10_000 }, 1, { endAt: now() + 1 }))
  for (const id of servers.ids) servers.restart(id)
  pass(130_000)
  const overdue = async () => {
    const overview = firstValueFrom(
      servers.node('a').query(['coordination', { type: 'overview', name: '' }]),
    )
    const { queues } = (await settle(overview)) as Overview
    return troubleWith(queues, now()).filter((it) => it.includes('overdue'))
  }
  expect(await overdue()).toEqual(['Schedules are overdue by up to 2 minutes in "reports".'])
  on('a')
  pass(1000)
  expect(await overdue()).toEqual([])
})

it('overdue and unplanned schedules show in the status and the metrics', async () => {
  const now = Date.now()
  const counts = { waiting: 0, delayed: 0, running: 0, done: 0, failed: 0, completed: 0 }
  const queues = Object.entries({ late: now - 7_200_000, new: 0, soon: now + 7_200_000 }).map(
    ([name, nextFiring]) => ({ ...counts, name, isPaused: false, nextFiring }),
  )
  expect(troubleWith(queues, now)).toEqual([
    'Schedules are overdue by up to 2 hours in "late".',
    'No server has planned the new schedules in "new" yet.',
  ])
  const families = await jobMetrics({ query: () => of({ queues }) } as never)
  const affected = (name: string, least: number) =>
    families
      .find((it) => it.name === `rxraft_jobs_schedule_${name}`)!
      .samples.flatMap(({ labels, value }) =>
        value === 0 ? [] : [[labels, Number(value) >= least]],
      )
  expect(affected('overdue_seconds', 7200)).toEqual([[{ queue: 'late' }, true]])
  expect(affected('unplanned', 1)).toEqual([[{ queue: 'new' }, true]])
})

it('long waits show, with a few names', () => {
  const counts = { waiting: 1, delayed: 0, running: 1, done: 0, failed: 0, completed: 0 }
  const queues = [...'abcde'].map((name) => ({ ...counts, name, isPaused: false, waitingSince: 0 }))
  expect(troubleWith(queues, 60_000)).toEqual([])
  expect(troubleWith(queues, 7_200_000)).toEqual([
    'Jobs have waited up to 2 hours in "a", "b", "c" and 2 more.',
  ])
})

it('a delayed job shows when it is due', () => {
  const cell = (job: Partial<JobInfo>) => JOB_COLUMNS.at(-1)![1](job as JobInfo, 0)
  expect(cell({ dueAt: 300_000, error: 'no route' })).toMatch(
    /^due in 5 minutes, at [\d:]+: no route$/,
  )
  expect(cell({ dueAt: 40.5 * 86_400_000 })).toMatch(/^due in 40 days, at Feb \d+ 1970 [\d:]+$/)
})
