import type { Batch } from '../../lib/protocol/batch.ts'
import type { Envelope } from '../../lib/protocol/messages.ts'
import type { Answer } from '../../lib/protocol/turn.ts'
import type { NodeId } from '../../lib/protocol/types.ts'
import { namesOf, type Bounds } from './bounds.ts'
import { encode, hashesOf, renamings, type Hashes, type Renaming } from './encode.ts'
import {
  start,
  possibleDisks,
  turn,
  type Disk,
  type AbstractEvent,
  type Reduce,
  type Server,
} from './server.ts'
import { findInServer, findInTurn, type Finding } from './invariants.ts'

/** One state of one server. Equal states are the same object, in all clusters. */
export interface ServerState {
  readonly number: number
  readonly server: Server
  readonly hashes: Hashes
  /** The entries in memory and on disk. */
  readonly memory: Entries
  readonly durable: Entries
  readonly findings: readonly Finding[]
  /** The result of each turn that was tried in this state. */
  readonly turns: Map<string, TurnOutcome>
}

/** The entries of a log. Equal logs are the same object. */
export interface Entries {
  readonly number: number
  readonly list: readonly Entry[]
}

export interface Entry {
  readonly term: number
  readonly text: string
}

export interface InFlightMessage {
  readonly number: number
  readonly envelope: Envelope
  readonly hashes: Hashes
}

export interface TurnOutcome {
  readonly local: ServerState
  readonly sent: readonly InFlightMessage[]
  readonly answers: readonly Answer[]
  readonly findings: readonly Finding[]
}

/**
 * All known states, messages and turns, each once. The reducer is a pure function of a server's state and
 * its events. So each turn is computed once, and then used in every cluster where it happens.
 */
export class StateCache {
  readonly names: readonly NodeId[]
  readonly renamings: readonly Renaming[]
  readonly #identity: Renaming
  readonly #locals = new Map<string, ServerState>()
  readonly #restarts = new Map<ServerState, readonly ServerState[]>()
  readonly #messages = new Map<string, InFlightMessage>()
  readonly #logs = new Map<string, Entries>()

  constructor(
    readonly reduce: Reduce,
    readonly bounds: Bounds,
  ) {
    this.names = namesOf(bounds)
    this.renamings = renamings(this.names)
    this.#identity = this.renamings[0]!
  }

  get locals(): number {
    return this.#locals.size
  }

  started(id: NodeId, disk?: Disk): ServerState {
    return this.#internServer(start(this.reduce, this.bounds, id, disk))
  }

  /** Returns the possible states after a crash and a restart. */
  restarted(local: ServerState): readonly ServerState[] {
    const known = this.#restarts.get(local)
    if (known !== undefined) return known
    const { server } = local
    const restarts = [
      ...new Set(possibleDisks(server).map((disk) => this.started(server.id, disk))),
    ]
    this.#restarts.set(local, restarts)
    return restarts
  }

  turn(local: ServerState, key: string, events: readonly AbstractEvent[]): TurnOutcome {
    const known = local.turns.get(key)
    if (known !== undefined) return known
    const outcome = this.#computeTurn(local, events)
    local.turns.set(key, outcome)
    return outcome
  }

  #computeTurn(local: ServerState, events: readonly AbstractEvent[]): TurnOutcome {
    try {
      const turned = turn(this.reduce, local.server, events, this.bounds.reads === 0)
      return {
        local: this.#internServer(turned.server),
        sent: turned.sent.map((envelope) => this.#internMessage(envelope)),
        answers: turned.answers,
        findings: findInTurn(local.server, turned),
      }
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error)
      const findings: readonly Finding[] = [
        { invariant: 'engine', message: `the reducer threw: ${message}` },
      ]
      return { local, sent: [], answers: [], findings }
    }
  }

  #internServer(server: Server): ServerState {
    const text = encode(server, this.#identity)
    const known = this.#locals.get(text)
    if (known !== undefined) return known
    const { batches, length } = server.state.log
    const local: ServerState = {
      number: this.#locals.size,
      server,
      hashes: hashesOf(server, this.renamings),
      memory: this.#internLog(batches.slice(0, length)),
      durable: this.#internLog(server.disk.batches),
      findings: findInServer(server),
      turns: new Map(),
    }
    this.#locals.set(text, local)
    return local
  }

  #internMessage(envelope: Envelope): InFlightMessage {
    const text = encode(envelope, this.#identity)
    const known = this.#messages.get(text)
    if (known !== undefined) return known
    const hashes = hashesOf(envelope, this.renamings)
    const message = { number: this.#messages.size, envelope, hashes }
    this.#messages.set(text, message)
    return message
  }

  #internLog(batches: readonly Batch[]): Entries {
    const list = batches.flatMap(entriesOf)
    const text = list.map((entry) => entry.text).join()
    const known = this.#logs.get(text)
    if (known !== undefined) return known
    const entries = { number: this.#logs.size, list }
    this.#logs.set(text, entries)
    return entries
  }
}

/** The explorer proposes one command at a time, so every batch has one entry. */
function entriesOf({ term, kind, count, bytes }: Batch): readonly Entry[] {
  if (count !== 1) throw new Error('the explorer expects batches of one entry')
  const text = kind === 'noop' ? `noop@${term}` : `x${bytes.at(-1)}@${term}`
  return [{ term, text }]
}
