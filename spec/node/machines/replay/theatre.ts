import { map, pipe, type Observable } from 'rxjs'
import type { DiskRequest, RaftOptions, Storage } from 'rxraft'
import { memory, memoryDisk } from 'rxraft/storage/memory'
import { seeded } from 'rxraft/testing'
import { SimulatedDatabase } from '../../../../tools/simulator/durable/simulatedDatabase.ts'
import { VirtualCluster } from '../../../support/virtualCluster.ts'
import { ALL, booking, first, type Booking, type Seats, type Shop } from './releases.ts'

export type Options = Partial<RaftOptions<Seats, Booking, string, typeof ALL, Seats>>

/** A storage as a user has written it for an earlier version: it drops the fields that it does not know. */
export const dropping = (...fields: ('failed' | 'findings')[]): Storage =>
  pipe(
    map((request: DiskRequest): DiskRequest => {
      if (request.type !== 'save') return request
      const { failed, identity, ...rest } = request
      const { findings, ...known } = identity ?? {}
      return {
        ...rest,
        ...(failed && !fields.includes('failed') && { failed }),
        ...(identity && {
          identity: { ...known, ...(!fields.includes('findings') && { findings }) },
        }),
      } as DiskRequest
    }),
    memory(),
    // The copy lacks the place that `memory()` has for the bookmark.
    map((event) => ({ ...event })),
  )

/** The shop on a database, which keeps the names of the seats. */
export function databases(): (id: string, type?: string) => Shop {
  const all = new Map([...'abcd'].map((id) => [id, new SimulatedDatabase(true)]))
  return (id, type = 'book') => {
    const database = all.get(id)!
    const store = database.machine()
    const apply = (entries: readonly { index: number; term: number; command: Booking }[]) =>
      entries.map(({ command, ...entry }) => {
        if (command.type !== type) return { ok: false, error: new Error('unknown') }
        const write = { type: 'append', key: command.seat, value: command.name! } as const
        void store.apply([{ ...entry, command: write }])
        return { ok: true, result: 'booked' }
      })
    const query = () => Object.fromEntries(database.data.contents)
    return { ...store, apply, query } as unknown as Shop
  }
}

/** Servers in virtual time that sell seats, each with a release of its own. `a` leads at first. */
export class Theatre {
  readonly cluster = new VirtualCluster<Seats, Booking, string, typeof ALL, Seats>()
  /** Why each server has stopped since its last start. */
  readonly errors: Record<string, unknown> = {}
  /** The servers that have been caught up since their last start. */
  readonly ready = new Set<string>()
  /** Each with its server, such as `a diverged`. */
  readonly notices: string[] = []
  readonly disks = new Map([...'abcd'].map((id) => [id, memoryDisk()]))
  readonly #storages = new Map<string, Storage>()
  readonly #random = seeded(1)

  constructor(
    private readonly members = 'abc',
    private readonly storage = (id: string): Storage => memory(this.disks.get(id)),
    machineOf = (_id: string): Shop => first,
  ) {
    this.cluster.failures$.subscribe(({ id, error }) => (this.errors[id] = error))
    for (const id of members) this.launch(machineOf(id), id)
    this.cluster.pass(600)
  }

  launch(machine: Shop, id: string, options: Options = {}): void {
    if (!this.#storages.has(id)) this.#storages.set(id, this.storage(id))
    this.errors[id] = undefined
    this.ready.delete(id)
    const node = this.cluster.restart(id, {
      members: this.members.includes(id) ? [...this.members] : [],
      machine,
      storage: this.#storages.get(id)!,
      random: this.#random,
      ...(this.members.includes(id) && { priorities: { a: 9 } }),
      forward: true,
      shortcuts: true,
      strict: false,
      log: ({ code }) => this.notices.push(`${id} ${code}`),
      ...options,
    })
    node.status$.subscribe({
      next: ({ isCaughtUp }) => isCaughtUp && this.ready.add(id),
      error: () => undefined,
    })
  }

  /** Kills the servers, and starts them with this release. */
  start(machine: Shop, ids: string, options?: Options, ms = 600): void {
    for (const id of ids) this.cluster.crash(id)
    for (const id of ids) this.launch(machine, id, options)
    this.cluster.pass(ms)
  }

  stop = (id: string) => this.cluster.settle(this.cluster.node(id).stop())

  /** Returns the last value or the error of a call, as soon as it ends. */
  finish(call$: Observable<unknown>): unknown {
    let last: unknown
    const keep = (value: unknown) => (last = value)
    const call = call$.subscribe({ next: keep, error: keep })
    while (!call.closed) this.cluster.pass(1)
    return last
  }

  book = (seat: string, id = 'a') => this.finish(this.cluster.node(id).propose(booking(seat)))
  read = (id = 'a') => this.finish(this.cluster.node(id).query(ALL))
}
