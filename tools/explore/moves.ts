import type { Bounds } from './bounds.ts'
import type { Cluster } from './cluster.ts'
import type { Histories, History, ReportViolation } from './history.ts'
import type { Finding } from './invariants.ts'
import { AFTER_TIMEOUT, RECENT, type AbstractEvent } from './server.ts'
import type { InFlightMessage, ServerState, StateCache } from './stateCache.ts'

/** A turn or a crash of one server. */
export type Move =
  | { readonly type: 'turn'; readonly at: number; readonly events: readonly PossibleEvent[] }
  | { readonly type: 'crash'; readonly at: number; readonly as: ServerState }

/** An event that a server may handle next, and the message that it receives. */
interface PossibleEvent {
  readonly event: AbstractEvent
  readonly key: string
  readonly message?: InFlightMessage
  /** Whether a copy of the message stays in flight. */
  readonly again?: boolean
}

/** The cluster after a move. */
export interface Successor {
  readonly move: Move
  readonly cluster: Cluster
  /** Messages that are lost, because too many are in flight. */
  readonly lost: readonly InFlightMessage[]
  readonly sent: readonly InFlightMessage[]
  readonly findings: readonly Finding[]
}

/** Returns every possible move, always in the same order. */
export function successors(
  cache: StateCache,
  histories: Histories,
  cluster: Cluster,
): readonly Successor[] {
  const { bounds } = cache
  return cluster.servers.flatMap((local, at) => [
    ...turnsOf(bounds, cluster, local).flatMap((events) =>
      afterTurn(cache, histories, cluster, { type: 'turn', at, events }),
    ),
    ...(cluster.history.crashCount < bounds.crashes
      ? cache
          .restarted(local)
          .map((as) => afterCrash(histories, cluster, { type: 'crash', at, as }))
      : []),
  ])
}

/** Returns the possible turns: with one event, or with two in either order. */
function turnsOf(
  bounds: Bounds,
  cluster: Cluster,
  local: ServerState,
): readonly (readonly PossibleEvent[])[] {
  const single = eventsOf(bounds, cluster, local)
  const alone = single.map((event) => [event])
  if (bounds.turn === 1) return alone
  const pairs = single.flatMap((first) =>
    single
      .filter((second) => canFollow(bounds, cluster, local, first, second))
      .map((second) => [first, second]),
  )
  return [...alone, ...pairs]
}

function canFollow(
  { crashes: _, ...bounds }: Bounds,
  { messages, history }: Cluster,
  { server }: ServerState,
  first: PossibleEvent,
  second: PossibleEvent,
): boolean {
  if (first.again === true && second.again === true) return false
  if (first.message !== undefined && first.message === second.message) {
    return messages.filter((message) => message === first.message).length > 1
  }
  if (first.key !== second.key)
    return first.event.type !== 'applied' && second.event.type !== 'applied'
  switch (first.event.type) {
    case 'saved':
      return server.pending.length > 1
    case 'proposed':
      return history.proposalCount + 1 < bounds.entries
    default:
      return false
  }
}

function eventsOf(
  bounds: Bounds,
  { messages, history }: Cluster,
  local: ServerState,
): readonly PossibleEvent[] {
  const { id, state, pending } = local.server
  const mine = messages.filter(
    (message, i) => message.envelope.to === id && messages.indexOf(message) === i,
  )
  const events = mine.flatMap((message) => arrivals(bounds, history, message))
  const add = (event: AbstractEvent, key: string = event.type) => events.push({ event, key })
  if (pending.length > 0) add({ type: 'saved' })
  if (state.role.type !== 'leader') {
    if (state.term < bounds.terms) add({ type: 'electionTimeout' })
  } else {
    if (state.role.round < bounds.heartbeats) add({ type: 'heartbeatTimeout' })
    add({ type: 'quorumTimeout' })
    const number = history.proposalCount + 1
    if (number <= bounds.entries) add({ type: 'proposed', number }, `proposed ${number}`)
  }
  const ticket = history.readCount + 1
  if (ticket <= bounds.reads) add({ type: 'read', ticket }, `read ${ticket}`)
  if (bounds.reads > 0 && state.appliedIndex < state.commitIndex) {
    add({ type: 'applied' }, `applied ${state.commitIndex}`)
  }
  return events
}

/**
 * A message may arrive once or twice. A vote request may also arrive while the server still receives from its
 * leader.
 */
function arrivals(
  bounds: Bounds,
  { duplicateCount }: History,
  message: InFlightMessage,
): readonly PossibleEvent[] {
  const { envelope, number } = message
  const times =
    bounds.sticky && envelope.message.type === 'requestVote'
      ? ([AFTER_TIMEOUT, RECENT] as const)
      : ([AFTER_TIMEOUT] as const)
  return times.flatMap((at) => {
    const event: AbstractEvent = { type: 'received', envelope, at }
    const once: PossibleEvent = { event, key: `message ${number} at ${at}`, message }
    return duplicateCount < bounds.duplicates ? [once, { ...once, again: true }] : [once]
  })
}

function afterTurn(
  cache: StateCache,
  histories: Histories,
  cluster: Cluster,
  move: Extract<Move, { type: 'turn' }>,
): readonly Successor[] {
  const { at, events } = move
  const old = cluster.servers[at]!
  const abstractEvents = events.map(({ event }) => event)
  const outcome = cache.turn(old, events.map(({ key }) => key).join(' + '), abstractEvents)
  if (!isWithin(cache.bounds, outcome.local)) return []
  const findings: Finding[] = [...outcome.findings]
  const violate: ReportViolation = (invariant, message) => findings.push({ invariant, message })
  const turned = histories.afterTurn(cluster.history, old, abstractEvents, outcome, violate)
  const history = events.some(({ again }) => again) ? histories.afterDuplicate(turned) : turned
  const used = events.flatMap(({ message, again }) =>
    message === undefined || again ? [] : [message],
  )
  const messages = [...without(cluster.messages, used), ...outcome.sent]
  const servers = cluster.servers.with(at, outcome.local)
  return losses(messages, cache.bounds.messages).map(({ kept, lost }) => ({
    move,
    lost,
    sent: outcome.sent,
    findings,
    cluster: { servers, messages: kept, history },
  }))
}

/**
 * Reads cause heartbeats, and late messages can repeat them without end. So the number of heartbeats is
 * limited.
 */
function isWithin(
  { terms, heartbeats, reads }: Bounds,
  { server: { state } }: ServerState,
): boolean {
  const { role, term } = state
  return term <= terms && (role.type !== 'leader' || role.round <= heartbeats + 2 * reads)
}

/** Crashes a server and restarts it with the data on its disk. */
function afterCrash(
  histories: Histories,
  cluster: Cluster,
  move: Extract<Move, { type: 'crash' }>,
): Successor {
  const servers = cluster.servers.with(move.at, move.as)
  const history = histories.afterCrash(cluster.history, move.as.server.id)
  return { move, lost: [], sent: [], findings: [], cluster: { ...cluster, servers, history } }
}

const without = (
  messages: readonly InFlightMessage[],
  used: readonly InFlightMessage[],
): readonly InFlightMessage[] =>
  used.reduce((left, message) => {
    const at = left.indexOf(message)
    return at < 0 ? left : left.toSpliced(at, 1)
  }, messages)

/** Messages that stay in flight, and messages that are lost. */
interface Loss {
  readonly kept: readonly InFlightMessage[]
  readonly lost: readonly InFlightMessage[]
}

/**
 * A message that stays in flight for ever is the same as a lost one. So losses are only chosen when too
 * many messages are in flight, in every possible way.
 */
function losses(messages: readonly InFlightMessage[], most: number): readonly Loss[] {
  const sorted = [...messages].sort((a, b) => a.number - b.number)
  return chooseLosses(sorted, Math.max(0, sorted.length - most), 0)
}

/** Returns every way to lose `count` messages from this position on. Equal messages count as one choice. */
function chooseLosses(
  messages: readonly InFlightMessage[],
  count: number,
  from: number,
): readonly Loss[] {
  if (count === 0) return [{ kept: messages, lost: [] }]
  return messages.flatMap((message, i) =>
    i < from || (i > from && message === messages[i - 1])
      ? []
      : chooseLosses(messages.toSpliced(i, 1), count - 1, i).map(({ kept, lost }) => ({
          kept,
          lost: [message, ...lost],
        })),
  )
}
