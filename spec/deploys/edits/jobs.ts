import { coordination, enqueue } from 'rxraft/coordination'
import type { Database } from 'rxraft/machine/sqlite'
import { insert, migrated, NEXT_VERSION } from '../database.ts'
import type { AnyMachine, Edit, Feature } from '../edit.ts'
import { addJob, countJobs, waiting } from '../jobs.ts'
import { book, reducers, type Booking, type Context, type State } from '../reducers.ts'
import { combined, FIRST, WITH_CANCEL, wrapped } from '../releases.ts'
import { booksWith, FAILS, UPGRADE, WORKS } from './common.ts'

const besideJobs = (app: AnyMachine, options: object = {}) =>
  combined({ app, ...coordination }, { main: 'app', ...options })

const WITH_JOBS = wrapped(FIRST, besideJobs)

const addsJob = (queue: string): Feature => ({
  commands: [addJob(queue)],
  query: countJobs(queue),
  answer: waiting(1),
})

/** From this version on, a booking adds a job to the queue that it names as its note. */
function mail(since: number, { note }: Booking, context: Context): void {
  if (context.version >= since && note !== undefined) enqueue(context as never, note, 'ticket')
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
    after: {
      ...wrapped(
        reducers({
          version: 1,
          commands: {
            book: (state: State, booking: Booking, context: Context) => {
              mail(1, booking, context)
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
              mail(2, booking, context)
              return insert(db, booking, context)
            },
          },
        }),
        besideJobs,
      ),
    },
    traffic: { bookings: 'plain', hasJobs: true },
    feature: (seat) => ({
      ...addsJob(seat),
      commands: [{ type: 'book', seat, name: 'ada', note: seat }],
    }),
    ...WORKS,
    remedy: UPGRADE,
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
