import { Subscription, type SchedulerLike } from 'rxjs'
import { expect, onTestFinished } from 'vitest'
import type { AwaitableClient, Client, LiveClient } from 'rxraft/client'
import { coordinate } from 'rxraft/coordination'

type AnyClient = Client<unknown, unknown, unknown, unknown> &
  AwaitableClient<unknown, unknown, unknown, unknown> &
  LiveClient<unknown, unknown>

const upTo = (length: number): number[] => Array.from({ length }, (_, i) => i + 1)

/** Each kind of request on `shop`, each from a client of its own, so that none profits from the reconnects of another. */
export class Traffic {
  readonly #seen = {
    commands: [] as unknown[],
    staleReads: [] as unknown[],
    sessions: [] as unknown[],
    liveQuery: [] as number[],
    commits: [] as unknown[],
    watch: 0,
    jobs: [] as number[],
    lock: [] as string[],
    errors: [] as string[],
  }
  readonly #writer: AnyClient
  readonly #reader: AnyClient
  readonly #producer
  #rounds = 0
  #release: (() => void) | undefined

  constructor(
    private readonly connect: () => AnyClient,
    scheduler?: SchedulerLike,
    /** A concurrent test must pass its own hook. */
    onFinished = onTestFinished,
  ) {
    const seen = this.#seen
    const coordinator = () => coordinate(connect(), scheduler && { scheduler })
    const observer = <T>(kind: string, next: (value: T) => unknown) => ({
      next,
      error: this.#failed(kind),
    })
    this.#writer = connect()
    this.#reader = connect()
    this.#producer = coordinator()
    const streams = new Subscription()
    onFinished(() => streams.unsubscribe())
    const count$ = connect().liveQuery({ type: 'count' })
    streams.add(count$.subscribe(observer('live query', (it) => seen.liveQuery.push(it as number))))
    const onCommit = ({ command }: { command: unknown }) => {
      const { type, number } = command as { type?: string; number?: number }
      if (type === 'append') seen.commits.push(number)
    }
    streams.add(connect().commits(1).subscribe(observer('commits', onCommit)))
    const { value$ } = coordinator().shared('round', 0)
    streams.add(value$.subscribe(observer('watch', (it: number) => (seen.watch = it))))
    const work$ = coordinator()
      .queue<number>('jobs')
      .work(({ value }) => void seen.jobs.push(value))
    streams.add(work$.subscribe({ error: this.#failed('worker') }))
    const rival = coordinator().lock('lock').promises
    coordinator()
      .lock('lock')
      .promises.hold(async ({ signal }) => {
        seen.lock.push('first holds')
        rival.hold(() => void seen.lock.push('second holds')).catch(this.#failed('rival'))
        await new Promise<void>((resolve) => (this.#release = resolve))
        seen.lock.push(signal.aborted ? 'first has lost' : 'first releases')
      })
      .catch(this.#failed('lock'))
  }

  get isReady(): boolean {
    return this.#release !== undefined && this.#seen.liveQuery.length > 0
  }

  /** Makes each kind of call. Await one round before the next. */
  async round(): Promise<void> {
    const [seen, round] = [this.#seen, ++this.#rounds]
    const write = async () => {
      const numbers = upTo(3 * round).slice(-3)
      const results = numbers.map((number) => this.#writer.apply({ type: 'append', number }))
      seen.commands.push(...(await Promise.all(results)))
    }
    const read = async () => {
      const written = seen.commands.length
      const count = (await this.#reader.read({ type: 'count' })) as number
      if (count < written) seen.staleReads.push(count)
    }
    const visit = async () => {
      const visitor = this.connect()
      seen.sessions.push(await visitor.apply({ type: 'visit' }))
      visitor.close()
    }
    await Promise.all([
      write().catch(this.#failed('command')),
      read().catch(this.#failed('read')),
      visit().catch(this.#failed('session')),
      this.#producer.queue('jobs').add(round).catch(this.#failed('add')),
      this.#producer.shared('round', 0).set(round).catch(this.#failed('set')),
    ])
  }

  releaseLock(): void {
    this.#release?.()
  }

  /** Throws unless everything has arrived once and in order. */
  expectComplete(): void {
    const numbers = upTo(3 * this.#rounds)
    const rising = [...new Set([...this.#seen.liveQuery, numbers.length])].sort((a, b) => a - b)
    expect(this.#seen).toEqual({
      commands: numbers,
      staleReads: [],
      sessions: upTo(this.#rounds),
      liveQuery: rising,
      commits: numbers,
      watch: this.#rounds,
      jobs: upTo(this.#rounds),
      lock: ['first holds', 'first releases', 'second holds'],
      errors: [],
    })
  }

  #failed(kind: string): (error: unknown) => void {
    return (error) => void this.#seen.errors.push(`${kind}: ${String(error)}`)
  }
}
