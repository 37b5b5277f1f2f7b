import { defer, from, map, mergeMap, noop, Subject, type Observable } from 'rxjs'
import type { AdminOptions } from 'rxraft/admin'
import type { CoordinationNode } from 'rxraft/coordination'
import { onApplicationCrash } from '../../../adapters/transport/tcp/crashes.ts'
import { boundaryOf } from '../../../lib/boundary/boundary.ts'
import type { Codec } from '../../../lib/codec.ts'
import { decodeRequest } from '../../../lib/codec/decode.ts'
import { withinHeap } from '../../../lib/codec/heap.ts'
import { setArchive, type ArchiveRecord } from '../../../lib/support/archives.ts'
import type { ClientCounts, RefusalReason } from '../../../lib/types/toolTypes.ts'
import { logTapOf } from '../../../node/backup/logTap.ts'
import type { MetricsOptions } from '../../../node/metrics/metrics.ts'
import { leaderChanges } from '../../../operators/leaderChanges.ts'
import { clockReaches, hasChanged } from '../../../operators/proposeWhenDue.ts'
import { logApplied } from '../../../operators/whileLeader.ts'
import type { ReplicaEvent } from '../../replica/rules/state.ts'
import type { Callee } from '../link/callee.ts'
import { recoder, type Facts, type Setup } from '../link/shapes.ts'
import { callsOf, type AnyReplica } from './calls.ts'
import { lifeOf, pulses } from './life.ts'
import type { ApplicationMemory } from './memory.ts'
import { streamsOf } from './streams.ts'
import { Submissions } from './submissions.ts'
import { Turns } from './turns.ts'
import { Withdrawals } from './withdrawals.ts'

/** What the thread has beside its replica. */
export interface Host extends Pick<Setup, 'hangTimeout'> {
  readonly options: {
    readonly machine?: object
    readonly codec?: Codec<never> | Codec<unknown>
    readonly sameHost?: boolean | undefined
    readonly heartbeat?: number
  }
  readonly serverOf: (node: CoordinationNode) => object
  readonly memory?: ApplicationMemory
  /** Takes what the application's supervisor asks for. */
  readonly supervise: (event: ReplicaEvent) => void
}

const DEFAULT_HEARTBEAT = 50

/** A command is measured against this thread's heap before it is decoded. The node itself limits how many wait. */
const NO_METER = { reserve: noop }

/** Serves a replica to the application. Returns when that has had a turn with its handle, so it misses no more than with `replica()`. */
export function serve(replica: AnyReplica, callee: Callee, host: Host): void {
  const boundary = boundaryOf(replica)!
  // The handle has a boundary of its own.
  const node = boundary.innerOf(replica)
  // It also decides whether a failure was handled.
  replica.removed$.subscribe({ error: noop })
  const { options } = host
  const { codec, tools } = node
  const decode = (bytes: Uint8Array) => decodeRequest(codec, bytes, 'command', NO_METER, 0)
  const commands = (bytes: Uint8Array) => withinHeap(decode, bytes)
  const heartbeat = options.heartbeat ?? DEFAULT_HEARTBEAT
  const withdrawals = new Withdrawals(node, callee, heartbeat)
  const turns = new Turns(callee, withdrawals)
  const recode = recoder(callee.errors, options.codec && codec, true)
  const facts: Facts = {
    id: node.id,
    sameHost: options.sameHost === true,
    heartbeat,
    timeouts: boundary.timing.timeouts!,
    maxCommandBytes: tools.maxCommandBytes,
  }
  let isResumed = false
  callee.root = {
    node,
    turns,
    withdrawals,
    start: facts,
    resume: () => (isResumed = true),
    supervise: host.supervise,
    onApplicationCrash,
    memory: host.memory,
    pulse$: pulses(node, callee, host.hangTimeout),
    submissions: new Submissions(node, commands, callee.errors),
    ...callsOf(node, commands, recode),
    ...streamsOf(node, callee, turns, recode),
    ...lifeOf(node, boundary, callee, turns),
    ...readersOfSteps(replica, node),
    clockReaches: (time: number) => clockReaches(replica, time),
    hasChanged: (index: number) => hasChanged(replica, index),
    refusalsIn: boundary.timing.refusalsIn,
    countClients: (changes: ClientCounts) => addCounts(tools.clients, changes),
    logTap: logTapOf(node),
    setArchive: (target: string, record?: ArchiveRecord) => setArchive(node, target, record),
    get coordination() {
      return host.serverOf(replica)
    },
  }
  callee.waitUntil(() => isResumed)
}

/** Steps hold the whole log, so what reads them runs here. `lib/boundary/thread.ts` leads to these. */
function readersOfSteps(replica: AnyReplica, node: AnyReplica) {
  const toAdmin$ = new Subject<readonly [key: number, bytes: Uint8Array]>()
  return {
    leaderChanges: () => leaderChanges(node),
    logApplied: () => logApplied(node).pipe(map(() => true)),
    metrics: (options: MetricsOptions) =>
      loading(import('rxraft/metrics'), ({ metrics }) => metrics(node, options)),
    admin: (key: number, options: AdminOptions) =>
      loading(import('rxraft/admin'), (it) => it.adminForHandle(replica, options, key, toAdmin$)),
    toAdmin: (key: number, bytes: Uint8Array) => toAdmin$.next([key, bytes]),
  }
}

const loading = <M, T>(module: Promise<M>, use: (module: M) => Observable<T>): Observable<T> =>
  defer(() => from(module).pipe(mergeMap(use)))

function addCounts(counts: ClientCounts, changes: ClientCounts): void {
  counts.connected += changes.connected
  counts.liveQueries += changes.liveQueries
  for (const [reason, count] of Object.entries(changes.refused))
    counts.refused[reason as RefusalReason] += count
}
