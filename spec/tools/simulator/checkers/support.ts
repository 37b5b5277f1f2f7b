import { noop, pack, type Batch } from '../../../../lib/protocol/batch.ts'
import { append, emptyLog, type Log } from '../../../../lib/protocol/log.ts'
import { type Event, type AppliedBatch } from '../../../../lib/protocol/events.ts'
import type { Message } from '../../../../lib/protocol/messages.ts'
import {
  initialState,
  type ClusterState,
  type DiskState,
  type LeaderState,
  type SnapshotState,
  type State,
} from '../../../../lib/protocol/state.ts'
import { startTurn, finish, type Answer, type Step } from '../../../../lib/protocol/turn.ts'
import type {
  Index,
  SnapshotMeta,
  Millis,
  NodeId,
  ProtocolConfig,
  Term,
} from '../../../../lib/protocol/types.ts'
import type {
  CheckerFactory,
  Observation,
  Request,
  Response,
} from '../../../../tools/simulator/checkers/observation.ts'
import { initialConfiguration } from '../../../../lib/protocol/members.ts'

/** Returns the violations that a checker reports for a run, in order. */
export function judge(make: CheckerFactory, run: readonly Observation[]): string[] {
  const said: string[] = []
  const checker = make((message) => said.push(message))
  for (const seen of run) checker.observe(seen)
  return said
}

/** A log of entries, each given as `term` or `term:word`. Without a word it is a leader's empty entry. */
export const logOf = (...entries: readonly string[]): Log =>
  append(
    emptyLog(),
    entries.map((entry, i) => entryOf(i + 1, entry)),
  )

export function entryOf(index: number, entry: string): Batch {
  const [term, word] = entry.split(':')
  return word === undefined ? noop(index, Number(term)) : batchOf(index, Number(term), word)
}

export function batchOf(index: number, term: number, ...words: readonly string[]): Batch {
  const bytes = pack(words.map((word) => new TextEncoder().encode(word)))
  return { index, term, kind: 'command', count: words.length, bytes }
}

export const leader: LeaderState = {
  type: 'leader',
  noopIndex: 1,
  progress: [],
  round: 0,
  lastHeartbeat: 0,
  unansweredHeartbeats: [],
  leaseEnd: -Infinity,
  commitUnsentSince: undefined,
  sharedMatch: 0,
  reads: [],
  pendingChange: undefined,
  transfer: undefined,
  priorityTarget: undefined,
  channels: [],
  earlyProposals: [],
  identified: [],
}

export const follower = (of?: NodeId): State['role'] => ({
  type: 'follower',
  leader: of,
  pendingReads: [],
})

/** Options of the servers a, b and c. */
export const config: ProtocolConfig = {
  id: 'a',
  members: initialConfiguration(['a', 'b', 'c']),
  electionTimeoutMin: 1,
  electionTimeoutMax: 2,
  isAdaptive: false,
  shortcuts: false,
  preVote: true,
  checkQuorum: true,
  diskStall: Infinity,
  lease: 0,
  maxAppendBytes: 1,
  forward: false,
  maxInflightMessages: 1,
  maxInflightBytes: 1,
  maxUncommittedBytes: 1,
  snapshotEntries: 1,
  snapshotBytes: 1,
  snapshotTailBytes: 0,
}

interface Told extends Partial<Omit<State, 'log' | 'disk' | 'snapshots' | 'cluster'>> {
  readonly disk?: Partial<DiskState>
  readonly snapshots?: Partial<SnapshotState>
  readonly cluster?: Partial<ClusterState>
  readonly log?: Log
  readonly life?: number
  readonly lease?: Millis
  readonly says?: readonly (readonly [NodeId, Message])[]
  readonly applied?: readonly AppliedBatch[]
  readonly at?: Millis
  readonly events?: readonly Event[]
  readonly answers?: readonly Answer[]
  readonly restore?: Step['restore']
  readonly requests?: Step['disk']
  readonly save?: Step['save']
  readonly committed?: Step['committed']
}

/** A turn of server a, b or c in its first incarnation. The given fields replace those of its state. */
export function turn(
  id: NodeId,
  { life = 1, at = 0, says = [], applied = [], events = [], lease = 0, ...rest }: Told,
): Observation {
  const { answers = [], restore, requests = [], save, committed = [], ...told } = rest
  const before = initialState({ ...config, id, lease })
  const state: State = {
    ...before,
    ...told,
    disk: { ...before.disk, isLoaded: true, ...told.disk },
    snapshots: { ...before.snapshots, ...told.snapshots },
    cluster: { ...before.cluster, ...told.cluster },
  }
  const send = says.map(([to, message]) => ({ from: id, to, message }))
  const heard = { at, events, answers, restore, disk: requests, save, committed }
  const step: Step = { ...finish(startTurn(before), []), ...heard, state, send, applied }
  return { type: 'step', at: 0, id, life, step }
}

/** A server's disk after a write: its ballot, and its entries as in {@link logOf}. */
export function disk(
  id: NodeId,
  term: number,
  vote: NodeId | undefined,
  ...entries: readonly string[]
): Observation {
  const terms = [0, ...entries.map((entry) => Number(entry.split(':')[0]))]
  const termAt = (index: number): number | undefined => terms[index]
  const lastIndex = entries.length
  return { type: 'durable', at: 0, id, term, vote, lastIndex, snapshot: undefined, termAt }
}

/** A server's disk in term 1 with a snapshot through this entry, and no later entries. */
export function snapshotDisk(id: NodeId, index: Index, term: Term, text = ''): Observation {
  const snapshot = { mark: markOf(index, term), bytes: new TextEncoder().encode(text) }
  const termAt = (at: Index): Term | undefined => (at === index ? term : undefined)
  return {
    type: 'durable',
    at: 0,
    id,
    term: 1,
    vote: undefined,
    lastIndex: index,
    snapshot,
    termAt,
  }
}

export const markOf = (index: Index, term: Term): SnapshotMeta => ({
  index,
  term,
  members: initialConfiguration(['a', 'b', 'c']),
})

export const started = (id: NodeId, life = 1): Observation => ({ type: 'started', at: 0, id, life })
export const stopped = (id: NodeId, life = 1): Observation => ({ type: 'stopped', at: 0, id, life })
export const wiped = (id: NodeId): Observation => ({ type: 'wiped', at: 0, id })
export const healed: Observation = { type: 'healed', at: 0 }
export const ended: Observation = { type: 'ended', at: 0 }

export const invoked = (operation: number, request: Request, client = operation): Observation => ({
  type: 'invoked',
  at: 0,
  client,
  operation,
  request,
})

export const returned = (
  operation: number,
  response: Response,
  client = operation,
): Observation => ({ type: 'returned', at: 0, client, operation, response })

export const ok: Response = { type: 'ok' }
export const failed: Response = { type: 'failed' }
export const unknown: Response = { type: 'unknown' }

export const word = (value: string): Request => ({ type: 'append', key: 'k', value })

/** An applied batch. By default each command has the result `done`. */
export const applied = (batch: Batch, results: readonly unknown[] = []): AppliedBatch => ({
  batch,
  results:
    batch.kind === 'noop'
      ? []
      : Array.from({ length: batch.count }, (_, i) => {
          const { index, term } = batch
          return { index: index + i, term, command: {}, ok: true, result: results[i] ?? 'done' }
        }),
})

/** Applied requests from `index` on. */
export const appliedRequests = (index: number, ...requests: readonly Request[]): AppliedBatch => {
  const batch = batchOf(index, 1, ...requests.map((request) => JSON.stringify(request)))
  const results = requests.map((command, i) => ({
    index: index + i,
    term: 1,
    command,
    ok: true,
    result: null,
  }))
  return { batch, results }
}
