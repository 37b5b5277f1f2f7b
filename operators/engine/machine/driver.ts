import type { Observer, OperatorFunction } from 'rxjs'
import type { Event } from '../../../lib/events.ts'
import type { RequestHeader } from '../../../lib/sessions.ts'
import type { Step } from '../../../lib/turn.ts'
import type { Index } from '../../../lib/types.ts'
import type { Storage } from '../../adapterTypes.ts'
import { apply } from '../effects/apply.ts'
import { snapshots } from '../effects/snapshots.ts'
import type { Settings } from '../settings.ts'
import { restored } from '../views.ts'
import { createApplication } from './application.ts'
import type { RequestDeduplicator } from './deduplication.ts'
import { checkMutations } from './mutationCheck.ts'
import { createPurityCheck } from './purityCheck.ts'
import type { CommandResult } from './sessions.ts'
import { findUnrestorable } from './unrestorable.ts'

/** The state, or the result of a query, after exactly the entry at `index`. */
export interface View {
  readonly index: Index
  readonly state: unknown
}

/** Connects a node with its state machine, which is a reducer or a durable machine. */
export interface MachineDriver<Q, A> {
  /** The storage as the engine uses it. */
  readonly storage: Storage
  /** The effect that applies committed entries. */
  readonly apply: OperatorFunction<Step, Event>
  /** The effect that takes snapshots. */
  readonly snapshots: OperatorFunction<Step, Event>
  /** Makes `restored$`. */
  readonly restored: OperatorFunction<Step, Index>
  /** Resolves when the node has stopped, and its database is closed. */
  readonly released?: Promise<void>
  deduplicator(): RequestDeduplicator
  /** The version in force. */
  version(): number
  /** Returns the result of a request, if this server has applied it. */
  find(request: RequestHeader): CommandResult | undefined
  /** Emits the result of a query, at once or later. May also throw its error. */
  query(query: Q, observer: Observer<A>): void
  /** Like `query`, with its index. Without a query it emits the whole state, which a durable machine lacks. */
  view(of: { readonly query?: Q }, observer: Pick<Observer<View>, 'next' | 'error'>): void
  /** Whether the machine has yet to answer a query. */
  hasQueries?(): boolean
  /** Tries an upgrade without an effect, if the machine can. */
  rehearse(version: number, done: () => void, fail: (error: unknown) => void): void
}

export function reducerDriver<S, C, R, Q, A>(
  settings: Settings<S, C, R, Q, A>,
  keepsSnapshots: boolean,
): MachineDriver<Q, A> {
  const { machine, codec, fingerprintEntries, storage, scheduler } = settings
  const application = createApplication(
    machine,
    codec,
    fingerprintEntries,
    createPurityCheck(settings),
  )
  return {
    storage,
    apply: apply(checkMutations(application, settings), scheduler),
    snapshots: snapshots(application, scheduler, () =>
      keepsSnapshots ? findUnrestorable(machine, application.view.state) : undefined,
    ),
    restored,
    deduplicator: () => application.deduplicator,
    version: () => application.version,
    find: (request) => application.deduplicator.find(request),
    query: (query, observer) => {
      observer.next(application.query(query))
      observer.complete()
    },
    view: (of, observer) => {
      const { index, state } = application.view
      observer.next({ index, state: 'query' in of ? application.query(of.query) : state })
    },
    rehearse: (_version, done) => done(),
  }
}
