// A process of an application: it adds jobs, works on them, or holds something until it is killed.
import { answerCalls } from '../../rig/calls.ts'
import { connectTo } from '../../rig/jobs/connect.ts'
import { openQueue, type JobQueue, type Target } from './queues.ts'

export type Claim = 'job' | 'lock' | 'firing'

/** Jobs a second. */
export type Rates = Readonly<Record<'added' | 'added in bulk' | 'worked' | 'both', number>>

export interface Application {
  /** Goes on until both the time has passed and `minJobs` jobs are done. */
  readonly measure: (
    name: string,
    workers: number,
    seconds: number,
    minJobs?: number,
  ) => Promise<Rates>
  /** Starts a worker that adds the next job when it has ended one, as long as jobs are left. */
  readonly relay: (name: string) => Promise<void>
  /** Adds the first of so many jobs for the workers of `relay`. */
  readonly begin: (jobs: number) => Promise<void>
  /** Resolves if this process ends the last of those jobs. */
  readonly end: () => Promise<void>
  readonly add: (name: string) => Promise<void>
  /** Resolves when this process has the claim, which it never gives back. A firing is due at `second` of a minute. */
  readonly hold: (claim: Claim, name: string, second: number) => Promise<void>
}

const VALUE = { to: 'someone@example.com', text: 'x'.repeat(64) }

/** Jobs of a round, for each worker. With a fixed number, all libraries meet queues of the same length. */
const JOBS_PER_WORKER = 20

const target = JSON.parse(process.argv[2]!) as Target

/** Adds jobs with one call each, adds as many in bulk, and works on all of them. */
async function measure(
  name: string,
  workers: number,
  seconds: number,
  minJobs = 0,
): Promise<Rates> {
  const queue = await openQueue(target, name)
  const values = new Array<object>(workers).fill(VALUE)
  const repeat = async (add: () => Promise<unknown>) => {
    for (let i = 0; i < JOBS_PER_WORKER; i++) await add()
  }
  let gate = signal()
  let [drained, left, jobs] = [signal(), 0, 0]
  const ms = { single: 0, bulk: 0, work: 0 }
  queue.work(
    workers,
    () => gate.promise,
    () => {
      if (--left === 0) drained.resolve()
    },
  )
  while (ms.single + ms.bulk + ms.work < 1000 * seconds || 2 * jobs < minJobs) {
    jobs += JOBS_PER_WORKER * workers
    left = 2 * JOBS_PER_WORKER * workers
    ms.single += await duration(() => Promise.all(values.map(() => repeat(() => queue.add(VALUE)))))
    ms.bulk += await duration(() => repeat(() => queue.addAll(values)))
    // Workers have waited inside their first jobs, so that adding and working are measured apart.
    gate.resolve()
    ms.work += await duration(() => drained.promise)
    gate = signal()
    drained = signal()
  }
  await queue.close()
  const rate = (took: number) => (1000 * jobs) / took
  return {
    added: rate(ms.single),
    'added in bulk': rate(ms.bulk),
    worked: rate(ms.work / 2),
    both: rate(ms.single + ms.work / 2),
  }
}

let relayed: JobQueue | undefined
let relayEnd = signal()

async function relay(name: string): Promise<void> {
  const queue = (relayed = await openQueue(target, name))
  let left = 0
  queue.work(
    1,
    (value) => Promise.resolve(void ({ left } = value as { left: number })),
    () => {
      // The next job comes in a turn of its own, as from a request.
      if (left > 0) return void setImmediate(() => void begin(left))
      relayEnd.resolve()
      relayEnd = signal()
    },
  )
}

const begin = async (jobs: number): Promise<void> =>
  void (await relayed!.add({ ...VALUE, left: jobs - 1 }))

function signal(): { readonly promise: Promise<void>; readonly resolve: () => void } {
  let resolve!: () => void
  const promise = new Promise<void>((done) => (resolve = done))
  return { promise, resolve }
}

async function duration(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now()
  await work()
  return performance.now() - began
}

async function hold(claim: Claim, name: string, second: number): Promise<void> {
  const held = signal()
  const forever = (): Promise<void> => {
    held.resolve()
    return new Promise(() => {})
  }
  if (claim === 'job') {
    const queue = await openQueue(target, name)
    queue.work(1, forever, () => {})
  } else {
    const { shop } = connectTo(target.address)
    if (claim === 'lock') shop.lock(name).hold(forever).subscribe()
    else shop.schedule(name, `${second} * * * * *`).run(forever).subscribe()
  }
  return held.promise
}

async function add(name: string): Promise<void> {
  const queue = await openQueue(target, name)
  await queue.add(VALUE)
  await queue.close()
}

answerCalls<Application>({ measure, relay, begin, end: () => relayEnd.promise, add, hold })
process.once('disconnect', () => process.exit())
