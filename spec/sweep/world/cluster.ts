// Starts the servers of one cell.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { asyncScheduler, delay, firstValueFrom, identity, pipe, Subject, takeUntil } from 'rxjs'
import { raft, StorageError, type NodeOf, type Notice, type Storage } from 'rxraft'
import { replica, type ReplicaOf } from 'rxraft/replica'
import { memory } from 'rxraft/storage/memory'
import { network } from 'rxraft/transport/memory'
import { freePorts } from '../../../tools/rig/ports.ts'
import { handleOf } from '../../extensions/thread/inProcess.ts'
import { within } from './clock.ts'
import { fillableMemory } from './fillableMemory.ts'
import { reducerMachine, sqliteMachine } from './machines.ts'

type Reducer = ReturnType<typeof reducerMachine>
export type Node = NodeOf<Reducer>
export type Replica = ReplicaOf<Reducer>

/** Of each call, in ms. */
export const TIMEOUT = 400

/** What a state needs of its cluster. The *subject* is the server whose members the cell uses. */
export interface Setup {
  /** Default: 1. */
  readonly servers?: number
  /** Default: the subject leads. */
  readonly follows?: boolean
  /** Starts too few servers for an election, or none. */
  readonly start?: 'minority' | 'none'
  /** The subject's machine. Default: a correct reducer. */
  readonly machine?: 'sqlite' | 'buggy'
  /** Default: a lone node's disk takes 1 ms, so that its calls can be under way. */
  readonly hasInstantDisk?: boolean
  /** The replicas share a directory. Of two, only the leader votes. */
  readonly sameHost?: boolean
  /** The cell gets the handle of `rxraft/thread` in place of the subject. */
  readonly inThread?: boolean
  readonly hasLowLimits?: boolean
  readonly strict?: boolean
  readonly isInProduction?: boolean
}

export class Cluster {
  readonly nodes: Node[] = []
  subject!: Node
  /** Another server, if there is one. */
  peer!: Node
  /** The codes of the subject's notices. */
  readonly notices: string[] = []
  readonly #cause = new StorageError('the disk is gone')
  #thread: ReturnType<typeof handleOf> | undefined
  readonly #fault$ = new Subject<never>()
  readonly #full$ = new Subject<void>()
  #hidden: Node | undefined
  #directory: string | undefined

  constructor(private readonly setup: Setup) {}

  async startNodes(): Promise<void> {
    const { servers = 1, follows, start, hasLowLimits } = this.setup
    const members = ['a', 'b', 'c'].slice(0, servers)
    const subjectId = follows ? members.at(-1) : 'a'
    const net = network({ scheduler: asyncScheduler })
    for (const id of start ? ['a'] : members) {
      const isSubject = id === subjectId
      const node = raft({
        ...this.#options(() => isSubject),
        ...(hasLowLimits && { maxOpenProposals: 16, maxOpenQueries: 16 }),
        id,
        members,
        machine: isSubject ? this.#subjectMachine() : reducerMachine(),
        storage: isSubject ? this.#subjectStorage() : memory(),
        transport: net.join(id),
        heartbeat: 100,
        electionTimeout: id === 'a' ? [300, 310] : [500, 600],
      })
      this.nodes.push(node)
      if (start !== 'none') node.connect()
    }
    await this.#choose(() => Promise.resolve(subjectId))
  }

  async startReplicas(): Promise<void> {
    const starts = (await this.#whereabouts()).map((where, at) =>
      replica({
        ...this.#options(() => this.subject !== undefined && this.nodes[at] === this.server),
        ...where,
        machine: reducerMachine(),
        file: { unsafeNoFsync: true, segmentSize: 16_384 },
        wrapTransport: (transport) => pipe(transport, takeUntil(this.#fault$)),
      }),
    )
    this.nodes.push(...(await within(30_000, Promise.all(starts))))
    await this.#choose(async () => {
      const { id, leader } = await firstValueFrom(this.nodes[0]!.status$)
      if (this.setup.follows) return this.nodes.find((node) => node.id !== leader)?.id
      return leader ?? id
    })
  }

  /** The subject, or the node behind its handle, which alone has `state$`. */
  get server(): Node {
    return this.#hidden ?? this.subject
  }

  hideSubject(): void {
    const hidden = (this.#hidden = this.subject)
    this.#thread = handleOf(hidden, { heartbeat: 100 })
    this.subject = this.#thread.node as unknown as Node
    if (this.peer === hidden) this.peer = this.subject
  }

  /** The error with which `fail` ends the subject. A handle has its own copy. */
  get cause(): unknown {
    const copy = this.#thread?.errors.failure?.cause
    return copy instanceof StorageError && copy.message === this.#cause.message ? copy : this.#cause
  }

  fail(): void {
    this.#fault$.error(this.#cause)
  }

  fillDisk(): void {
    this.#full$.next()
  }

  async close(): Promise<void> {
    // Only a stop waits until the files are closed.
    if (this.#directory === undefined) for (const node of this.nodes) node.connect().unsubscribe()
    else {
      await within(30_000, Promise.allSettled(this.nodes.map((node) => node.stop())))
      rmSync(this.#directory, { recursive: true, force: true })
    }
  }

  /** Where each replica has its files, and how it finds the others. */
  async #whereabouts() {
    const { servers = 1, start, sameHost } = this.setup
    if (sameHost)
      return Array.from({ length: servers }, () => ({ directory: this.#path('data'), sameHost }))
    const discover = (await freePorts(start ? 1 : servers)).map((port) => `127.0.0.1:${port}`)
    return discover.map((listen, at) => ({
      directory: this.#path(String(at)),
      listen,
      discover,
      bootstrap: { until: '2999-01-01' },
      voters: servers,
    }))
  }

  async #choose(subjectId: () => Promise<string | undefined>): Promise<void> {
    const { nodes, setup } = this
    if (!setup.start) await within(30_000, Promise.all(nodes.map((node) => node.ready())))
    const id = await subjectId()
    this.subject = nodes.find((node) => node.id === id)!
    this.peer = nodes.find((node) => node.id !== id) ?? this.subject
  }

  #options(isSubject: () => boolean) {
    return {
      log: ({ code }: Notice) => void (isSubject() && this.notices.push(code)),
      proposeTimeout: TIMEOUT,
      queryTimeout: TIMEOUT,
      ...(this.setup.strict && { strict: true }),
    }
  }

  #subjectMachine(): Reducer {
    const { machine } = this.setup
    if (machine !== 'sqlite') return reducerMachine({ hasBug: machine === 'buggy' })
    // The rows call a durable machine like a reducer, to see what it answers.
    return sqliteMachine(this.#path('app.db')) as unknown as Reducer
  }

  #subjectStorage(): Storage {
    const { servers = 1, hasInstantDisk } = this.setup
    return pipe(
      servers === 1 && !hasInstantDisk ? delay(1) : identity,
      fillableMemory(this.#full$),
      takeUntil(this.#fault$),
    )
  }

  #path(name: string): string {
    this.#directory ??= mkdtempSync(join(tmpdir(), 'rxraft-sweep-'))
    return join(this.#directory, name)
  }
}
