// A process of an application: it stores schedules, and runs their jobs.
import { setTimeout as sleep } from 'node:timers/promises'
import { firstValueFrom, lastValueFrom, mergeMap, range, Subject, take } from 'rxjs'
import { answerCalls } from '../../rig/calls.ts'
import { openQueue, type Target } from '../jobs/queues.ts'
import { openScheduler } from './schedulers.ts'

/** Milliseconds from the due time until the last job is in this state. */
export type Delays = Readonly<Record<'ready' | 'done', number>>

export interface Application {
  /** Stores schedules that are due in 12 to 18 hours. */
  readonly store: (from: number, count: number) => Promise<unknown>
  /** Moves the first schedules to one time, at least `lead` ms from now, and runs their jobs. */
  readonly fire: (count: number, lead: number) => Promise<Delays>
}

const QUEUE = 'reports'
const VALUE = { to: 'someone@example.com', text: 'x'.repeat(64) }
const AT_A_TIME = 256
const POLL_MS = 20
const MINUTE = 60_000

const target = JSON.parse(process.argv[2]!) as Target
const scheduler = openScheduler(target, QUEUE)

function dailyAt(time: number): string {
  const date = new Date(time)
  return `${date.getUTCSeconds()} ${date.getUTCMinutes()} ${date.getUTCHours()} * * *`
}

const setAll = (from: number, count: number, timeOf: (i: number) => number) =>
  lastValueFrom(
    range(from, count).pipe(
      mergeMap((i) => scheduler.set(`customer-${i}`, dailyAt(timeOf(i)), VALUE), AT_A_TIME),
    ),
  )

async function store(from: number, count: number): Promise<void> {
  const minute = Math.floor(Date.now() / MINUTE)
  await setAll(from, count, (i) => (minute + 12 * 60 + (i % (6 * 60))) * MINUTE)
}

async function fire(count: number, lead: number): Promise<Delays> {
  const queue = await openQueue(target, QUEUE)
  const due = Math.ceil((Date.now() + lead) / 1000) * 1000
  await setAll(0, count, () => due)
  if (Date.now() >= due)
    throw new Error(`${target.name} has set its schedules after their time: use a quiet machine`)
  const [ready$, done$] = [new Subject<void>(), new Subject<void>()]
  const [allReady, allDone] = [firstValueFrom(ready$), lastValueFrom(done$.pipe(take(count)))]
  // BullMQ fires only while a worker runs. Its handlers wait, so that firing and working are measured apart.
  queue.work(
    AT_A_TIME,
    () => allReady,
    () => done$.next(),
  )
  await sleep(due - Date.now())
  while ((await scheduler.countReady()) < count) await sleep(POLL_MS)
  const ready = Date.now() - due
  ready$.next()
  await allDone
  const done = Date.now() - due
  await queue.close()
  return { ready, done }
}

answerCalls<Application>({ store, fire })
process.once('disconnect', () => process.exit())
