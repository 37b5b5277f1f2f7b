import type { Batch } from '../../lib/protocol/batch.ts'
import type { Message } from '../../lib/protocol/messages.ts'
import type { NodeId } from '../../lib/protocol/types.ts'
import { bounded } from './bounds.ts'
import type { Cluster } from './cluster.ts'
import { explore } from './explore.ts'
import type { Move, Successor } from './moves.ts'
import type { Disk, Reduce, Server } from './server.ts'
import { commits, holds, hasRole, leads } from './waypoints.ts'

/**
 * A schedule for the TLA+ specification. A leader commits a command and crashes during the next one. A
 * second leader overwrites that entry. The first one restarts and catches up.
 */
export function example(reduce: Reduce): readonly Successor[] {
  const bounds = bounded({ terms: 2, entries: 2, crashes: 1, messages: 2, heartbeats: 1 })
  const via = [
    hasRole('a', 'precandidate', 0),
    hasRole('a', 'candidate', 1),
    leads('a', 1),
    commits('a', 1),
    holds('a', 2),
    holds('b', 2),
    commits('a', 2),
    holds('a', 3),
    hasRole('b', 'precandidate', 1),
    hasRole('b', 'candidate', 2),
    leads('b', 2),
    commits('b', 3),
    hasRole('a', 'follower', 2),
    commits('a', 3),
  ]
  const { pathToWaypoint } = explore(reduce, bounds, { via, depth: 16, isOver: () => false })
  if (pathToWaypoint === undefined)
    throw new Error('the search did not reach the last waypoint of the example')
  return pathToWaypoint
}

/** Formats a schedule as a module for `docs/internals/tla/TraceSpec.tla`. */
export function tlaTrace(path: readonly Successor[]): string {
  const first = path[0]
  if (first === undefined) throw new Error('a TLA+ trace needs at least one move')
  const moves = path.map(
    ({ move, cluster }) =>
      `  [move |-> ${describeMove(move, cluster)},\n   seen |-> ${describeCluster(cluster)}]`,
  )
  return [
    '---- MODULE RxraftTrace ----',
    'EXTENDS TLC',
    `TraceStart == ${initial(first.cluster)}`,
    'Trace == <<',
    moves.join(',\n'),
    '>>',
    '====',
    '',
  ].join('\n')
}

const initial = ({ servers }: Cluster): string =>
  functionOf(servers.map(({ server: { id } }) => [id, describeServer(EMPTY_SERVER)]))

/** Schedules start with empty disks. */
const EMPTY_SERVER = {
  state: {
    term: 0,
    vote: undefined,
    role: { type: 'follower' },
    log: { batches: [], length: 0 },
    commitIndex: 0,
  },
  disk: { term: 0, vote: undefined, batches: [] },
  pending: [],
} as const

const describeCluster = ({ servers }: Cluster): string =>
  functionOf(servers.map(({ server }) => [server.id, describeServer(server)]))

type VisibleState = {
  readonly state: Pick<Server['state'], 'term' | 'vote' | 'commitIndex'> & {
    readonly role: { readonly type: string }
    readonly log: { readonly batches: readonly Batch[]; readonly length: number }
  }
  readonly disk: Disk
  readonly pending: readonly unknown[]
}

const describeServer = ({ state, disk, pending }: VisibleState): string =>
  recordOf({
    term: state.term,
    vote: nodeOf(state.vote),
    role: `"${state.role.type}"`,
    log: logOf(state.log.batches.slice(0, state.log.length)),
    commit: state.commitIndex,
    disk: recordOf({ term: disk.term, vote: nodeOf(disk.vote), log: logOf(disk.batches) }),
    saving: pending.length,
  })

function describeMove(move: Move, { servers }: Cluster): string {
  const at = nodeOf(servers[move.at]!.server.id)
  if (move.type === 'crash') return recordOf({ kind: '"crash"', at })
  const [happening] = move.events
  if (happening === undefined || move.events.length > 1) {
    throw new Error('the TLA+ specification supports turns with one event only')
  }
  const { event } = happening
  if (event.type !== 'received') return recordOf({ kind: `"${event.type}"`, at })
  const { from, message } = event.envelope
  const what = { kind: '"received"', at, from: nodeOf(from), type: `"${message.type}"` }
  return recordOf({ ...what, term: message.term, ...contentOf(message) })
}

function contentOf(message: Message): Readonly<Record<string, number>> {
  switch (message.type) {
    case 'append': {
      const { prevIndex: prev, batches, commit } = message
      return { prev, last: prev + batches.length, commit }
    }
    case 'heartbeat':
      return { commit: message.commit }
    default:
      return {}
  }
}

const nodeOf = (id: NodeId | undefined): string => `"${id ?? 'nobody'}"`

/** The value of an empty entry is 0, that of a command its number. */
const logOf = (batches: readonly Batch[]): string =>
  `<<${batches
    .map(({ term, kind, bytes }) => recordOf({ term, value: kind === 'noop' ? 0 : bytes.at(-1)! }))
    .join(', ')}>>`

const recordOf = (fields: Readonly<Record<string, string | number>>): string =>
  `[${Object.entries(fields)
    .map(([name, value]) => `${name} |-> ${value}`)
    .join(', ')}]`

const functionOf = (pairs: readonly (readonly [NodeId, string])[]): string =>
  `(${pairs.map(([id, value]) => `"${id}" :> ${value}`).join(' @@ ')})`
