import { lastIndexOf, pack, slice, type Batch } from '../../lib/protocol/batch.ts'
import type { Event } from '../../lib/protocol/events.ts'
import { append, emptyLog } from '../../lib/protocol/log.ts'
import type { Envelope } from '../../lib/protocol/messages.ts'
import type { Progress } from '../../lib/protocol/progress.ts'
import { initialState, type Role, type State } from '../../lib/protocol/state.ts'
import type { Save } from '../../lib/protocol/storage.ts'
import type { Answer, Step } from '../../lib/protocol/turn.ts'
import type { Ballot, NodeId } from '../../lib/protocol/types.ts'
import { namesOf, type Bounds, type StartingDisk } from './bounds.ts'
import { initialConfiguration } from '../../lib/protocol/members.ts'

/** The reducer, or a copy of it with a planted bug. */
export type Reduce = (state: State, events: readonly Event[]) => Step

/** The data that survives a crash. */
export interface Disk extends Ballot {
  readonly batches: readonly Batch[]
}

/** A server: its state, its disk, and the saves that are not durable yet. */
export interface Server {
  readonly id: NodeId
  readonly state: State
  readonly disk: Disk
  readonly pending: readonly Save[]
}

/** An event of the reducer, without times and sequence numbers. */
export type AbstractEvent =
  | {
      readonly type: 'received'
      readonly envelope: Envelope
      readonly at: typeof RECENT | typeof AFTER_TIMEOUT
    }
  | { readonly type: 'saved' }
  | { readonly type: 'electionTimeout' }
  | { readonly type: 'heartbeatTimeout' }
  | { readonly type: 'quorumTimeout' }
  | { readonly type: 'proposed'; readonly number: number }
  | { readonly type: 'read'; readonly ticket: number }
  | { readonly type: 'applied' }

/** The result of a turn. */
export interface TurnResult {
  readonly server: Server
  readonly sent: readonly Envelope[]
  readonly answers: readonly Answer[]
}

/** Times of events: just after everything that a server remembers, and after all its timeouts. */
export const RECENT = 0
export const AFTER_TIMEOUT = 1

const emptyDisk: Disk = { term: 0, vote: undefined, batches: [] }

/** Starts a server on a disk. */
export function start(reduce: Reduce, bounds: Bounds, id: NodeId, disk: Disk = emptyDisk): Server {
  const state = initialState({
    id,
    members: initialConfiguration(namesOf(bounds)),
    electionTimeoutMin: AFTER_TIMEOUT,
    electionTimeoutMax: AFTER_TIMEOUT,
    isAdaptive: false,
    preVote: bounds.preVote,
    shortcuts: bounds.shortcuts,
    checksAllInvariants: true,
    lease: 0,
    checkQuorum: true,
    diskStall: Infinity,
    maxAppendBytes: bounds.batchesPerAppend === 1 ? 1 : Infinity,
    maxInflightMessages: 2,
    maxInflightBytes: Infinity,
    maxUncommittedBytes: Infinity,
    forward: false,
    snapshotEntries: Infinity,
    snapshotBytes: Infinity,
    snapshotTailBytes: 0,
  })
  const restored = reduce(state, [{ type: 'restored', at: RECENT, ...disk }])
  return { id, state: withoutTimes(restored.state), disk, pending: [] }
}

/** Creates the disk that `StartingDisk` describes. */
export const diskOf = ({ term, vote, log }: StartingDisk): Disk => ({
  term,
  vote,
  batches: log.map((of, i) => ({
    index: i + 1,
    term: of,
    kind: 'noop',
    count: 1,
    bytes: pack([new Uint8Array(0)]),
  })),
})

/** Runs one turn of a server. Throws the errors of the reducer. */
export function turn(
  reduce: Reduce,
  before: Server,
  events: readonly AbstractEvent[],
  applies: boolean,
): TurnResult {
  const durable = events.filter(({ type }) => type === 'saved').length
  const step = reduce(
    before.state,
    events.map((event, i) => eventOf(before, event, countSaved(events, i))),
  )
  const disk = before.pending.slice(0, durable).reduce(write, before.disk)
  const pending = [
    ...before.pending.slice(durable),
    ...(step.save === undefined ? [] : [step.save]),
  ]
  const isApplying = applies && step.committed.length > 0
  const { state } = isApplying ? applyAll(reduce, step) : step
  const server = {
    id: before.id,
    state: withoutTimes(state),
    disk,
    pending: pending.map(renumbered),
  }
  return { server, sent: step.send, answers: step.answers }
}

const countSaved = (events: readonly AbstractEvent[], end: number): number =>
  events.slice(0, end).filter(({ type }) => type === 'saved').length

const applyAll = (reduce: Reduce, { state }: Step): Step =>
  reduce(state, [{ type: 'applied', at: AFTER_TIMEOUT, index: state.commitIndex, batches: [] }])

function eventOf({ state, pending }: Server, event: AbstractEvent, savedBefore: number): Event {
  const at = AFTER_TIMEOUT
  switch (event.type) {
    case 'saved': {
      const { sequence, term } = pending[savedBefore]!
      return { type: 'saved', at, sequence, term }
    }
    case 'proposed': {
      const bytes = pack([Uint8Array.of(event.number)])
      return { type: 'proposed', at, ticket: event.number, kind: 'command', count: 1, bytes }
    }
    case 'applied':
      return { type: 'applied', at, index: state.commitIndex, batches: [] }
    case 'read':
      return { type: 'read', at, ticket: event.ticket }
    case 'received':
      return event
    default:
      return { type: event.type, at }
  }
}

/** Returns the disk after a save (see the contract in `lib/protocol/storage.ts`). */
export function write(disk: Disk, { term, vote, batches }: Ballot & Pick<Save, 'batches'>): Disk {
  return { term, vote, batches: batches.reduce(overwrite, disk.batches) }
}

const overwrite = (held: readonly Batch[], batch: Batch): readonly Batch[] => [
  ...held
    .filter(({ index }) => index < batch.index)
    .map((kept) =>
      lastIndexOf(kept) < batch.index ? kept : slice(kept, kept.index, batch.index - 1),
    ),
  batch,
]

/**
 * Returns the possible disks after a crash. Any number of pending saves may be complete. The next one may
 * be torn: it has the term and vote, and some of the batches.
 */
export function possibleDisks({ disk, pending }: Server): readonly Disk[] {
  return pending.reduce<readonly Disk[]>(
    (disks, save) => {
      const whole = disks.at(-1)!
      const torn = save.batches.map((_, i) =>
        write(whole, { ...save, batches: save.batches.slice(0, i) }),
      )
      return [...disks, ...torn, write(whole, save)]
    },
    [disk],
  )
}

/**
 * Removes everything that does not affect the future, so that equal states compare equal. These are times
 * (see {@link RECENT} and {@link AFTER_TIMEOUT}), numbers of past saves, arrays that logs share, and
 * counters that only schedule timers.
 */
function withoutTimes(state: State): State {
  const { batches, length } = state.log
  return {
    ...state,
    role: roleWithoutTimes(state),
    log: append(emptyLog(), batches.slice(0, length)),
    lastContact: RECENT,
    lastSave: state.pendingSaves.length,
    pendingSaves: state.pendingSaves.map(renumbered),
    lastLed: { ...state.lastLed, acked: new Map() },
    invalidMessages: 0,
  }
}

const renumbered = <T>(save: T, position: number): T => ({
  ...save,
  at: RECENT,
  sequence: position + 1,
})

function roleWithoutTimes({ role, config }: State): Role {
  if (role.type !== 'leader') return role
  const progress = role.progress.map((one): Progress => ({
    ...one,
    contact: RECENT,
    sentCommit: config.shortcuts ? one.sentCommit : 0,
    ackedCommit: 0,
  }))
  return { ...role, progress, lastHeartbeat: RECENT, commitUnsentSince: undefined }
}
