import { conflictWith } from '../../lib/protocol/comparison/state/comparison.ts'
import type { Envelope } from '../../lib/protocol/messages.ts'
import type { Step } from '../../lib/protocol/turn.ts'
import type { Millis, NodeId } from '../../lib/protocol/types.ts'
import { MachineFailed, StorageError } from '../../lib/protocol/errors.ts'
import { isInstance } from '../../lib/protocol/support/values.ts'
import type {
  Checker,
  CheckerFactory,
  Observation,
  Request,
  Response,
} from './checkers/observation.ts'
import type { SimulatedDisk } from './disk/simulatedDisk.ts'
import type { FaultEvent } from './faults/faults.ts'
import type { FaultObserver } from './faults/injector.ts'
import type { SimulatedServer } from './simulatedServer.ts'
import {
  describeMessage,
  describeFault,
  describeChunk,
  describeRequest,
  describeResponse,
} from './describe.ts'
import type { MembershipTracker } from './members/membershipTracker.ts'
import type { StoreState } from './workload/observedStore.ts'
import { dumpState } from './workload/store.ts'
import { TraceLog } from './traceLog.ts'
import type { ClusterObserver } from './simulatedCluster.ts'

/** A violation of a rule. */
export interface Violation {
  /** Name of the checker that reported it. */
  readonly checker: string
  /** Virtual ms since the start. */
  readonly at: Millis
  readonly message: string
}

/** What the trace last recorded of a server. */
interface ServerSummary {
  role: string
  term: number
  commitIndex: number
  appliedIndex: number
}

/** What the application of a run causes by itself. Its own checkers judge that. */
export interface Expected {
  readonly differences?: boolean
  readonly isError?: (error: unknown) => boolean
}

/** Records all events: writes the trace, calls the checkers and counts. It never influences the run. */
export class SimulationRecorder implements ClusterObserver, FaultObserver {
  readonly traceLog: TraceLog
  readonly violations: Violation[] = []
  readonly faults = new Map<string, number>()
  readonly schedule: FaultEvent[] = []
  elections = 0
  commits = 0
  operations = 0
  readonly #checkers: readonly Checker[]
  readonly #servers = new Map<NodeId, ServerSummary>()

  constructor(
    private readonly now: () => Millis,
    private readonly membership: MembershipTracker,
    checkers: readonly CheckerFactory[],
    keepsLines: boolean,
    private readonly expected: Expected = {},
  ) {
    this.traceLog = new TraceLog(keepsLines)
    this.#checkers = checkers.map((make) => {
      const checker: Checker = make((message) => this.violate(checker.name, message))
      return checker
    })
  }

  violate(checker: string, message: string): void {
    const at = this.now()
    this.traceLog.write(at, `VIOLATION ${checker}: ${message}`)
    this.violations.push({ checker, at, message })
  }

  started({ id, incarnation }: SimulatedServer): void {
    this.#servers.set(id, { role: 'follower', term: 0, commitIndex: 0, appliedIndex: 0 })
    this.#log(`${id} starts, incarnation ${incarnation}`)
    this.#observe({ type: 'started', at: this.now(), id, life: incarnation })
  }

  stopped({ id, incarnation }: SimulatedServer, error?: unknown): void {
    this.#servers.set(id, { role: 'stopped', term: 0, commitIndex: 0, appliedIndex: 0 })
    this.#log(`${id} stops${error === undefined ? '' : `: ${messageOf(error)}`}`)
    const stopped = { type: 'stopped', at: this.now(), id, life: incarnation } as const
    this.#observe(error === undefined ? stopped : { ...stopped, error })
    const cause = error instanceof MachineFailed ? error.cause : error
    const isExpected = cause instanceof StorageError || this.expected.isError?.(error) === true
    if (error !== undefined && !isExpected) {
      this.violate('engine', `${id} stopped with an error: ${messageOf(error)}`)
    }
  }

  stepped(simulated: SimulatedServer, step: Step): void {
    const { id, incarnation, store } = simulated
    const { role, term, commitIndex, appliedIndex } = step.state
    this.membership.onStep(id, step.state)
    const server = this.#servers.get(id)!
    server.appliedIndex = appliedIndex
    if (role.type !== server.role || term !== server.term) {
      if (role.type === 'leader') this.elections++
      server.role = role.type
      server.term = term
      this.#log(`${id}@${term} ${role.type}`)
    }
    if (commitIndex !== server.commitIndex) {
      server.commitIndex = commitIndex
      this.commits = Math.max(this.commits, commitIndex)
      this.#log(`${id} commits ${commitIndex}`)
    }
    for (const [peer, known] of step.state.comparison.peers) {
      const index = this.violations.length === 0 ? conflictWith(known)?.index : undefined
      if (index !== undefined && this.expected.differences !== true)
        this.violate('engine', `${id} differs from ${peer} at entry ${index}`)
    }
    if (step.restore !== undefined) this.#log(`${id} restores ${describeChunk(step.restore)}`)
    this.#observe({ type: 'step', at: this.now(), id, life: incarnation, step })
    const state = store.stateToReport(step) ?? stateDuringRestore(simulated, step)
    if (state !== undefined)
      this.#observe({ type: 'state', at: this.now(), id, life: incarnation, ...state })
  }

  durable({ id, image }: SimulatedDisk, what: string): void {
    const { term, vote, lastIndex, snapshot } = image
    this.#log(`${id} ${what}`)
    const termAt = (index: number): number | undefined => image.termAt(index)
    this.#observe({ type: 'durable', at: this.now(), id, term, vote, lastIndex, termAt, snapshot })
  }

  wiped({ id }: SimulatedDisk): void {
    this.#log(`${id} wiped`)
    this.#observe({ type: 'wiped', at: this.now(), id })
    const nothing = { term: 0, vote: undefined, lastIndex: 0, snapshot: undefined }
    const termAt = (index: number): number | undefined => (index === 0 ? 0 : undefined)
    this.#observe({ type: 'durable', at: this.now(), id, ...nothing, termAt })
  }

  diskDamaged({ id }: SimulatedDisk, fault: string): void {
    this.#log(`${fault} strikes ${id}`)
    this.countEffect(fault)
  }

  delivered(envelope: Envelope): void {
    this.#log(describeMessage(envelope))
  }

  disturbed(fault: string): void {
    this.countEffect(fault)
  }

  injected(event: FaultEvent): void {
    this.schedule.push(event)
    this.#log(describeFault(event))
  }

  /** The index up to which a server has applied its log. */
  appliedIndex(id: NodeId): number {
    return this.#servers.get(id)?.appliedIndex ?? 0
  }

  /** Whether a member is a candidate. */
  get isElecting(): boolean {
    return [...this.#servers].some(
      ([id, { role }]) => role === 'candidate' && this.membership.isMember(id),
    )
  }

  leader(): NodeId | undefined {
    const leaders = [...this.#servers].filter(([, { role }]) => role === 'leader')
    return leaders.sort(([, one], [, other]) => other.term - one.term)[0]?.[0]
  }

  /** Records a membership change or a leadership transfer. */
  administered(what: string): void {
    this.#log(`admin ${what}`)
  }

  countEffect(kind: string): void {
    this.faults.set(kind, (this.faults.get(kind) ?? 0) + 1)
  }

  invoked(client: number, operation: number, request: Request): void {
    this.operations++
    this.#log(`client ${client} sends ${operation} ${describeRequest(request)}`)
    this.#observe({ type: 'invoked', at: this.now(), client, operation, request })
  }

  returned(client: number, operation: number, response: Response): void {
    this.#log(`client ${client} receives ${operation} ${describeResponse(response)}`)
    this.#observe({ type: 'returned', at: this.now(), client, operation, response })
  }

  healed(): void {
    this.#log('healed')
    this.#observe({ type: 'healed', at: this.now() })
  }

  ended(): void {
    this.#log('ended')
    this.#observe({ type: 'ended', at: this.now() })
  }

  #log(what: string): void {
    this.traceLog.write(this.now(), what)
  }

  #observe(observation: Observation): void {
    for (const checker of this.#checkers) {
      try {
        checker.observe(observation)
      } catch (error) {
        this.violate(checker.name, `threw ${messageOf(error)}`)
      }
    }
  }
}

/** The content of the store while a snapshot is being restored: still the old state. */
function stateDuringRestore(
  { node }: SimulatedServer,
  { restore, state }: Step,
): StoreState | undefined {
  if (node === undefined || restore?.offset !== 0 || restore.isLast) return undefined
  const all = dumpState(node)
  if (all === undefined) return undefined
  return { index: state.applyingIndex, contents: new Map(JSON.parse(all) as [string, string][]) }
}

export const messageOf = (error: unknown): string =>
  isInstance(error, Error) ? `${error.name}: ${error.message}` : 'a value that is no Error'
