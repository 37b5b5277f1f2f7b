import { filter, of, Subject, Subscription, take } from 'rxjs'
import { isRaftError, Timeout } from 'rxraft'
import type { CallLogin } from 'rxraft/internal'
import { hasOnceOptions, type NewJob } from '../protocol.ts'
import { SINCE } from '../rules.ts'
import type { Link } from './link.ts'
import { BATCH_BYTES } from './values.ts'

/** Full batches in flight. More would delay the renewals of sessions, which travel behind them. */
const WINDOW = 4
const BATCH_JOBS = 256

interface Call {
  readonly count: number
  readonly resolve: (ids: number[]) => void
  readonly reject: (error: unknown) => void
}

interface Batch {
  readonly name: string
  readonly jobs: NewJob[]
  readonly calls: Call[]
  /** The cluster may still have rules that would ignore an option of these jobs. */
  readonly awaitsRules: boolean
  readonly login: CallLogin | undefined
  /** Ends with the batch. */
  readonly life: Subscription
  bytes: number
}

const sizeOf = ({ value, key = '', once = '', trace = '' }: NewJob): number =>
  value.length + 3 * (key.length + once.length + trace.length)

/** Packs the jobs that a process adds to a queue in one turn into one command, in their order. */
export class Producer {
  #waiting: Batch[] = []
  /** The last batch of each queue, until it is sent. */
  readonly #open = new Map<string, Batch>()
  #inFlight = 0
  /** Batches without a result. */
  readonly #unfinished = new Set<Batch>()
  readonly #finished$ = new Subject<void>()
  #stopTask: Subscription | undefined
  #isStopping = false
  #isAwaitingRules = false

  constructor(private readonly link: Link) {}

  /** The jobs of one call stay in one command. The id of a job that `once` has swallowed may be negative. */
  add(name: string, jobs: readonly NewJob[]): Promise<number[]> {
    const bytes = jobs.reduce((sum, job) => sum + sizeOf(job), 0)
    const open = this.#open.get(name)
    const awaitsRules = this.link.rules < SINCE.onceUntil && jobs.some(hasOnceOptions)
    const fits =
      open?.awaitsRules === awaitsRules &&
      open.login === this.link.login() &&
      open.bytes + bytes <= BATCH_BYTES &&
      open.jobs.length + jobs.length <= BATCH_JOBS
    const batch = fits ? open : this.#openBatch(name, awaitsRules)
    for (const job of jobs) batch.jobs.push(job)
    batch.bytes += bytes
    return new Promise((resolve, reject) =>
      batch.calls.push({ count: jobs.length, resolve, reject }),
    )
  }

  #openBatch(name: string, awaitsRules: boolean): Batch {
    const life = Object.assign(new Subscription(), { flush: this.#flush })
    const login = this.link.login(life)
    const batch = { name, jobs: [], calls: [], awaitsRules, login, life, bytes: 0 }
    this.#open.set(name, batch)
    this.#unfinished.add(batch)
    if (!this.#isStopping) this.#stopTask ??= this.link.onStop(() => this.#onStop(), 'adding jobs')
    if (this.#waiting.push(batch) === 1) this.link.atEndOfTurn(this.#flush)
    return batch
  }

  /** A stop waits for the jobs from before it, but not for later ones: those may never end. */
  #onStop() {
    this.#isStopping = true
    const earlier = [...this.#unfinished]
    return this.#finished$.pipe(
      filter(() => !earlier.some((batch) => this.#unfinished.has(batch))),
      take(1),
    )
  }

  #finish(batch: Batch): void {
    this.#unfinished.delete(batch)
    batch.life.unsubscribe()
    this.#finished$.next()
    if (this.#unfinished.size > 0) return
    this.#stopTask?.unsubscribe()
    this.#stopTask = undefined
  }

  readonly #flush = (): void => {
    while (this.#inFlight < WINDOW * BATCH_JOBS && this.#waiting.length > 0) {
      if (this.#waiting[0]!.awaitsRules && this.link.rules < SINCE.onceUntil)
        return this.#awaitRules()
      this.#send(this.#close(this.#waiting.shift()!))
    }
  }

  /** Later jobs wait too, which keeps their order. */
  #awaitRules(): void {
    if (this.#isAwaitingRules) return
    this.#isAwaitingRules = true
    const goOn = (): void => {
      this.#isAwaitingRules = false
      this.link.atEndOfTurn(this.#flush)
    }
    this.link.afterUpgrade(of(true), 'onceUntil').subscribe({
      next: goOn,
      error: (error: unknown) => {
        this.#failWaiting(error, ({ awaitsRules }) => awaitsRules)
        goOn()
      },
    })
  }

  #close(batch: Batch): Batch {
    if (this.#open.get(batch.name) === batch) this.#open.delete(batch.name)
    return batch
  }

  #send(batch: Batch): void {
    const { name, jobs, calls, bytes } = batch
    const weight = Math.max(jobs.length, Math.ceil((bytes / BATCH_BYTES) * BATCH_JOBS))
    const onEnd = (): void => {
      this.#inFlight -= weight
      this.#finish(batch)
      if (this.#waiting.length > 0) this.link.atEndOfTurn(this.#flush)
    }
    this.#inFlight += weight
    const marks = jobs.some(({ once }) => once !== undefined) && { marksKnown: true }
    // Of several jobs, a worker with such a lead would take more than its share.
    const offer = jobs.length === 1 && !jobs[0]!.delay ? this.link.offerJob(name) : undefined
    const fields = { at: this.link.wallClock(), ...marks, ...(offer && { taker: offer.token }) }
    this.link.send({ type: 'add', name, jobs, ...fields }, batch.login).subscribe({
      next: (ids) => {
        if (offer) offer.jobId = ids[0]
        let at = 0
        for (const { count, resolve } of calls) resolve(ids.slice(at, (at += count)))
        onEnd()
      },
      error: (error: unknown) => {
        for (const { reject } of calls) reject(error)
        // Otherwise each window would wait for a timeout of its own.
        if (isRaftError(error) && ['timeout', 'unreachable'].includes(error.code))
          this.#failWaiting(
            new Timeout(this.link.timeout, 'none', 'earlier jobs could not be added'),
          )
        onEnd()
      },
    })
    offer?.taker.askAhead(offer)
  }

  #failWaiting(error: unknown, isAffected: (batch: Batch) => boolean = () => true): void {
    const failed = this.#waiting.filter(isAffected)
    this.#waiting = this.#waiting.filter((batch) => !isAffected(batch))
    for (const batch of failed) {
      for (const { reject } of this.#close(batch).calls) reject(error)
      this.#finish(batch)
    }
  }
}
