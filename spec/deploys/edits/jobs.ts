import type { PartContext } from 'rxraft'
import { coordination, deleteSchedule, enqueue, removeJob, setSchedule } from 'rxraft/coordination'
import type { Database } from 'rxraft/machine/sqlite'
import { insert, migrated, NEXT_VERSION } from '../database.ts'
import type { AnyMachine, Edit, Feature, Release } from '../edit.ts'
import { addJob, countJobs, ALLOW_SCHEDULES, scheduleCalls, waiting } from '../jobs.ts'
import { book, reducers, type Booking, type Context, type State } from '../reducers.ts'
import { combined, FIRST, WITH_CANCEL, wrapped } from '../releases.ts'
import { booksWith, FAILS, RESTART, UPGRADE, WORKS } from './common.ts'

const besideJobs = (app: AnyMachine, options: object = {}) =>
  combined({ app, ...coordination }, { main: 'app', ...options })

const WITH_JOBS = wrapped(FIRST, besideJobs)

const addsJob = (queue: string): Feature => ({
  commands: [addJob(queue)],
  query: countJobs(queue),
  answer: waiting(1),
})

/** From the next version on, a booking acts on the queue that it names as its note. */
function onBooking(act: (context: PartContext, queue: string) => unknown): Release {
  function actFrom(since: number, { note }: Booking, context: Context): void {
    if (context.version >= since && note !== undefined) act(context as never, note)
  }
  return {
    ...wrapped(
      reducers({
        version: 1,
        commands: {
          book: (state: State, booking: Booking, context: Context) => {
            actFrom(1, booking, context)
            return book(state, booking, context)
          },
        },
      }),
      besideJobs,
    ),
    ...wrapped(
      migrated(NEXT_VERSION, {
        commands: {
          book: (db: Database, booking: Booking, context: Context) => {
            actFrom(2, booking, context)
            return insert(db, booking, context)
          },
        },
      }),
      besideJobs,
    ),
  }
}

export const JOB_EDITS: readonly Edit[] = [
  {
    label: 'adds coordination beside the machine',
    after: {
      ...wrapped(reducers(), (app) => besideJobs(app, { since: { coordination: 1 } })),
      ...wrapped(migrated(NEXT_VERSION), (app) => besideJobs(app, { since: { coordination: 2 } })),
    },
    traffic: { bookings: 'plain', hasJobs: false },
    feature: addsJob,
    ...WORKS,
    remedy: 'name the machine in `main`, and give coordination `since`',
  },
  {
    label: 'adds coordination beside a machine that has a version',
    before: WITH_CANCEL,
    after: wrapped({ Map: WITH_CANCEL.Map!, table: WITH_CANCEL.table! }, (app) =>
      besideJobs(app, { since: { coordination: 2 }, upgrades: { app: [1] } }),
    ),
    traffic: { bookings: 'plain', hasJobs: false },
    feature: addsJob,
    ...WORKS,
    remedy: 'as above, with the next version in `since`, and `upgrades`',
  },
  {
    label: 'adds the machine beside coordination',
    before: wrapped(reducers(), () => combined(coordination)),
    after: wrapped(reducers(), (app) => combined({ app, ...coordination }, { since: { app: 1 } })),
    traffic: { bookings: 'none', hasJobs: true },
    feature: (seat) => {
      const { commands, query, answer } = booksWith('name', 'ada')(seat)
      return { commands: commands.map((it) => ['app', it]), query: ['app', query], answer }
    },
    ...WORKS,
    remedy: 'give the machine `since`, and leave out `main`',
  },
  {
    label: 'adds the machine beside coordination, as `main`',
    before: wrapped(reducers(), () => combined(coordination)),
    after: wrapped(reducers(), besideJobs),
    traffic: { bookings: 'none', hasJobs: true },
    feature: booksWith('name', 'ada'),
    ...WORKS,
    remedy: 'call it once all replicas have it. Prefer `since`',
  },
  {
    label: 'lets a command `enqueue` a job, from the next version on',
    before: WITH_JOBS,
    after: onBooking((context, queue) => enqueue(context, queue, 'ticket')),
    traffic: { bookings: 'plain', hasJobs: true },
    feature: (seat) => ({
      ...addsJob(seat),
      commands: [{ type: 'book', seat, name: 'ada', note: seat }],
    }),
    ...WORKS,
    remedy: UPGRADE,
  },
  {
    label: 'lets a command set or delete a schedule, or remove a job',
    before: WITH_JOBS,
    after: onBooking((context, queue) => {
      setSchedule(context, queue, 'kept', '0 3 * * *', 1, { timeZone: 'Europe/Berlin' })
      setSchedule(context, queue, 'deleted', { every: 60_000 }, 2)
      deleteSchedule(context, queue, 'deleted')
      removeJob(context, queue, enqueue(context, queue, 3))
    }),
    traffic: { bookings: 'plain', hasJobs: true },
    feature: (seat) => ({
      commands: [addJob(seat), { type: 'book', seat, name: 'ada', note: seat }],
      query: countJobs(seat),
      answer: { ...waiting(1), schedules: 1 },
    }),
    ...WORKS,
    remedy: 'as for `enqueue`',
  },
  {
    label: 'begins to call `queue.setSchedule` or `setMaxRunning`',
    before: WITH_JOBS,
    after: WITH_JOBS,
    traffic: { bookings: 'plain', hasJobs: true },
    feature: (queue) => ({
      commands: [ALLOW_SCHEDULES, ...scheduleCalls(queue)],
      query: countJobs(queue),
      answer: { ...waiting(1), schedules: 1, maxRunning: 3 },
    }),
    ...WORKS,
    remedy: RESTART,
  },
  {
    label: 'removes coordination that has had jobs',
    before: WITH_JOBS,
    after: FIRST,
    traffic: { bookings: 'plain', hasJobs: true },
    ...FAILS,
    remedy: 'keep it',
  },
]
