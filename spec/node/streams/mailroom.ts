import { buffer } from 'node:stream/consumers'
import { delay, NEVER, noop, pipe, Subscription, take, tap, timer } from 'rxjs'
import { onTestFinished } from 'vitest'
import { memory } from '../../../adapters/storage/memory.ts'
import { SimulatedDatabase } from '../../../tools/simulator/durable/simulatedDatabase.ts'
import { store, type Command } from '../../../tools/simulator/workload/store.ts'
import { restoreCluster, type raft, type Status } from '../../../node/main.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { append } from '../machines/durable/support.ts'

const SAVE_MS = 20

export interface Setup {
  readonly ids?: readonly string[]
  readonly isDurable?: boolean
  readonly shortcuts?: true
  /** The servers that run the last release. */
  readonly releases?: Readonly<Record<string, typeof raft>>
}

/** A cluster in virtual time with the consumer `mailer`, whose receiver is down at first. Mails are numbered from 1 on. */
export class Mailroom {
  readonly servers = new VirtualCluster<unknown, Command, unknown>({ reportsCrashes: true })
  receiver: 'down' | 'slow' | 'up' = 'down'
  /** The mail that ends the process of its handler, which a supervisor then starts again. */
  poison: number | undefined
  deaths = 0
  onDeath: () => void = noop
  readonly sent = new Set<number>()
  /** How often the consumer has waited for a save between two mails. */
  roundTrips = 0
  #lastSentAt = Infinity
  #written = 0
  #consumers = new Subscription()

  constructor(private readonly setup: Setup = {}) {
    const { ids = ['a', 'b', 'c'], releases = {} } = setup
    for (const [id, release] of Object.entries(releases)) this.servers.releases.set(id, release)
    for (const id of ids) this.servers.add(id, this.#options(id, ids))
    ids.forEach(this.servers.start)
    this.subscribe()
    this.pass(1_500)
    onTestFinished(this.servers.stop)
  }

  #options(id: string, members: readonly string[], storage = memory()) {
    const { clock } = this.servers
    return {
      members,
      ...(this.setup.shortcuts && { shortcuts: true }),
      machine: (this.setup.isDurable ? new SimulatedDatabase().machine() : store) as never,
      storage: pipe(delay(SAVE_MS, clock), storage) as typeof storage,
      random: () => 'abcde'.indexOf(id) / 5,
    }
  }

  pass = (ms = 1_000): void => this.servers.pass(ms)

  /** Empty during an election. */
  get leader(): string {
    const statuses: Status[] = []
    for (const id of this.servers.ids)
      this.servers
        .node(id)
        .status$.pipe(take(1))
        .subscribe((status) => statuses.push(status))
    return (
      statuses.filter(({ role }) => role === 'leader').sort((a, b) => b.term - a.term)[0]?.id ?? ''
    )
  }

  get node() {
    return this.servers.node(this.leader)
  }

  subscribe(): void {
    this.#consumers = new Subscription()
    for (const id of this.servers.ids) {
      const handle = ({ command }: { command: Command }) =>
        this.#send(id, Number((command as { value: string }).value))
      const mailer$ = this.servers.watch(id, (node) =>
        node.consume('mailer', handle, { after: 0, retryDelay: 2 }),
      )
      this.#consumers.add(mailer$.subscribe())
    }
  }

  unsubscribe = (): void => this.#consumers.unsubscribe()

  #send(id: string, mail: number): unknown {
    const { clock } = this.servers
    if (this.receiver === 'down') throw new Error('the receiver is down')
    if (mail === this.poison) return this.#die(id)
    if (clock.now() - this.#lastSentAt >= SAVE_MS) this.roundTrips++
    const note = (): void => {
      this.sent.add(mail)
      this.#lastSentAt = clock.now()
    }
    return this.receiver === 'slow' ? timer(5, clock).pipe(tap(note)) : note()
  }

  #die(id: string): unknown {
    this.deaths++
    this.servers.crash(id)
    this.servers.clock.schedule(() => this.servers.start(id), 50)
    this.onDeath()
    return NEVER
  }

  write(count: number, ms = 100): void {
    const { node } = this
    for (let i = 0; i < count; i++)
      node.submit(append(String(++this.#written)), { applied: noop, failed: noop })
    this.pass(ms)
  }

  /** Lets the receiver take all mails at once, and returns the round trips from now on. */
  drain(receiver: 'up' | 'slow' = 'up'): number {
    this.receiver = receiver
    this.roundTrips = 0
    this.#lastSentAt = Infinity
    for (let i = 0; i < 600 && this.sent.size < this.#written; i++) this.pass(100)
    return this.roundTrips
  }

  /** Goes on as soon as the next server leads, and then after `ms`. */
  transfer(ms?: number): void {
    const { ids } = this.servers
    const next = ids[(ids.indexOf(this.leader) + 1) % ids.length]
    const transfer = this.node.transfer(next).subscribe()
    while (!transfer.closed || this.leader !== next) this.pass(1)
    this.pass(ms)
  }

  /** Cuts the leader off until another one is elected. */
  isolate(): void {
    const { leader, servers } = this
    servers.partition([[leader], servers.ids.filter((id) => id !== leader)])
    this.pass(3_000)
  }

  heal(): void {
    this.servers.partition(undefined)
    this.pass(1_500)
  }

  crash(ids: readonly string[] = [this.leader]): void {
    ids.forEach(this.servers.crash)
    this.pass(100)
    ids.forEach(this.servers.start)
    this.pass(2_000)
  }

  /** Stops a server in good order, and starts it with this tree. */
  async redeploy(id = this.leader, options: { snapshot?: boolean } = {}): Promise<void> {
    let isStopped = false
    void this.servers
      .node(id)
      .stop(options)
      .then(() => (isStopped = true))
    while (!isStopped) await this.servers.advance(50, 50)
    this.servers.releases.delete(id)
    this.servers.restart(id)
    this.pass(1_500)
  }

  /** Replaces the cluster by one from its backup. */
  async restore(): Promise<void> {
    const { servers } = this
    const backup = await servers.settle(buffer(this.node.backup()))
    const at = new Date()
    servers.ids.forEach(servers.crash)
    for (const id of servers.ids) {
      const storage = memory()
      await restoreCluster(storage, { backup, id, members: servers.ids, at })
      servers.restart(id, this.#options(id, servers.ids, storage))
    }
    this.pass(2_000)
  }
}
