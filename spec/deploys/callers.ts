import { expect } from 'vitest'
import type { Feature, Traffic } from './edit.ts'
import { addJob, countJobs, waiting } from './jobs.ts'
import type { Servers } from './servers.ts'

const QUEUE = 'mails'

/** The keys of features begin with this, and the model leaves them out. */
const FEATURE = 'feature'

/** The users of the application, with a plain model of what it has acknowledged to them. */
export class Callers {
  readonly #owners: Record<string, string> = {}
  readonly #features: Feature[] = []
  /** Bookings that a bad release has not acknowledged. They may have taken effect. */
  readonly #unsure = new Set<string>()
  /** While a bad release runs, callers only book, and put up with errors. */
  areTolerant = false
  #seats = 0
  #jobs = 0

  /** `isPart` says that the calls of a feature need the name of their part too. */
  constructor(
    private readonly servers: Servers,
    private readonly traffic: Traffic,
    private readonly isPart: boolean,
  ) {}

  /** Sends `count` commands at once, spread over these servers. */
  async send(ids: readonly string[], count = 2): Promise<void> {
    const { bookings, hasJobs } = this.traffic
    const calls = Array.from({ length: count }, (_, i) => {
      const isJob = bookings === 'none' || (hasJobs && i === 1)
      const id = ids[(i + this.#seats) % ids.length]!
      if (this.areTolerant) return bookings === 'none' ? Promise.resolve() : this.#tryToBook(id)
      return isJob ? this.#addJob(id) : this.#book(id)
    })
    await this.servers.time.settle(Promise.all(calls), `commands at ${ids.join()}`)
  }

  /** The next booking takes the same seat, so it depends on this failure. */
  async forgetName(id: string): Promise<void> {
    const command = this.#ofApp({ type: 'book', seat: `seat ${this.#seats}` })
    const applied = this.servers.time.settle(this.servers.at(id).node.apply(command), 'a failure')
    await expect(applied).rejects.toMatchObject({ code: 'command-failed' })
  }

  async use(featureOf: (key: string) => Feature, id: string): Promise<void> {
    const feature = featureOf(`${FEATURE} ${this.#features.length}`)
    for (const command of feature.commands) {
      const applied = this.servers.at(id).node.apply(this.#ofFeature(command))
      await this.servers.time.settle(applied, `the feature at ${id}`)
    }
    this.#features.push(feature)
  }

  async expectRefusal(featureOf: (key: string) => Feature, id: string): Promise<void> {
    const [command] = featureOf(`${FEATURE} too early`).commands
    const applied = this.servers.at(id).node.apply(this.#ofFeature(command))
    const refusal = { code: 'command-failed', retryable: true }
    await expect(this.servers.time.settle(applied, `a refusal at ${id}`)).rejects.toMatchObject(
      refusal,
    )
  }

  /** Expects the server to have all that was acknowledged, and no more. */
  async expectAnswers(id: string): Promise<void> {
    const ask = (query: unknown) =>
      this.servers.finish(this.servers.at(id).node.query(query), `a query at ${id}`)
    if (this.traffic.bookings !== 'none') {
      const owners = Object.entries((await ask(this.#ofApp({ type: 'owners' }))) as object)
      const booked = owners.filter(([seat]) => !seat.startsWith(FEATURE) && !this.#unsure.has(seat))
      expect(Object.fromEntries(booked), `the seats at ${id}`).toEqual(this.#owners)
    }
    if (this.traffic.hasJobs)
      expect(await ask(countJobs(QUEUE)), `the jobs at ${id}`).toMatchObject(waiting(this.#jobs))
    for (const { query, answer } of this.#features) {
      const found = { answer: await ask(this.#ofFeature(query)) }
      expect(found, `the feature at ${id}`).toMatchObject({ answer })
    }
  }

  async #book(id: string): Promise<void> {
    const number = this.#seats++
    const [seat, name] = [`seat ${number}`, `guest ${number}`]
    await this.servers.at(id).node.apply(this.#ofApp({ type: 'book', seat, name }))
    this.#owners[seat] = name
  }

  #tryToBook(id: string): Promise<unknown> {
    const seat = `seat ${this.#seats}`
    return this.#book(id).catch(() => this.#unsure.add(seat))
  }

  async #addJob(id: string): Promise<void> {
    await this.servers.at(id).node.apply(addJob(QUEUE))
    this.#jobs++
  }

  #ofApp = (call: unknown) => (this.traffic.bookings === 'named' ? ['app', call] : call)
  #ofFeature = (call: unknown) => (this.isPart ? ['app', call] : call)
}
