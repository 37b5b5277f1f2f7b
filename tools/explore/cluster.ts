import type { History } from './history.ts'
import type { Finding } from './invariants.ts'
import type { Entries, InFlightMessage, ServerState } from './stateCache.ts'

/** The state of a cluster: servers with their disks, messages in flight, and the relevant history. */
export interface Cluster {
  readonly servers: readonly ServerState[]
  readonly messages: readonly InFlightMessage[]
  readonly history: History
}

/** Checks all servers together. */
export function findInCluster({ servers, history }: Cluster): readonly Finding[] {
  return [
    ...servers.flatMap(({ findings }) => findings),
    ...findMismatch(servers),
    ...findIncompleteLeader(servers, history),
    ...findUnsafeCommit(servers, history),
  ]
}

/**
 * Log matching (§5.3): if two entries have the same index and term, they and all entries before them are
 * equal.
 */
function findMismatch(servers: readonly ServerState[]): readonly Finding[] {
  const logs = servers.flatMap(({ memory, durable }) => [memory, durable])
  for (const [i, some] of logs.entries()) {
    for (const others of logs.slice(i + 1)) {
      if (!match(some, others)) {
        const message = `the logs ${describe(some)} and ${describe(others)} do not match`
        return [{ invariant: 'log matching', message }]
      }
    }
  }
  return []
}

function match(some: Entries, others: Entries): boolean {
  if (some === others) return true
  const shared = Math.min(some.list.length, others.list.length)
  for (let i = shared - 1, mustBeEqual = false; i >= 0; i--) {
    const [entry, other] = [some.list[i]!, others.list[i]!]
    mustBeEqual ||= entry.term === other.term
    if (mustBeEqual && entry.text !== other.text) return false
  }
  return true
}

/** Leader completeness (§5.4): a leader has every entry that was committed in an earlier term. */
function findIncompleteLeader(
  servers: readonly ServerState[],
  { committed }: History,
): readonly Finding[] {
  return servers.flatMap(({ server: { id, state }, memory }) => {
    if (state.role.type !== 'leader') return []
    const at = committed.findIndex(
      (entry, i) => entry.in < state.term && memory.list[i]?.text !== entry.text,
    )
    const message = `${id} leads in term ${state.term} without entry ${at + 1}, ${committed[at]?.text}`
    return at < 0 ? [] : [{ invariant: 'leader completeness', message }]
  })
}

/**
 * Every committed entry must be on a majority of disks. And no server without it may be able to win an
 * election with its current log. This finds violations of leader completeness one election earlier.
 */
function findUnsafeCommit(
  servers: readonly ServerState[],
  { committed }: History,
): readonly Finding[] {
  const last = committed.at(-1)
  if (last === undefined) return []
  const holds = ({ list }: Entries) => committed.every(({ text }, i) => list[i]?.text === text)
  const copies = servers.filter(({ durable }) => holds(durable)).length
  if (copies * 2 <= servers.length) {
    const message = `entry ${committed.length}, ${last.text}, is committed and on ${copies} of ${servers.length} disks`
    return [{ invariant: 'durable quorum', message }]
  }
  const candidate = servers.find(({ memory, durable }) =>
    [memory, durable].some((log) => !holds(log) && couldWin(log, servers)),
  )
  if (candidate === undefined) return []
  const message = `${candidate.server.id} could be elected without entry ${committed.length}, ${last.text}`
  return [{ invariant: 'leader completeness', message }]
}

/** Whether a majority, including crashed servers, would find this log up to date (§5.4.1). */
const couldWin = (log: Entries, servers: readonly ServerState[]): boolean =>
  servers.filter(({ memory, durable }) => isUpToDate(log, memory) || isUpToDate(log, durable))
    .length *
    2 >
  servers.length

function isUpToDate({ list: some }: Entries, { list: others }: Entries): boolean {
  const [last, other] = [some.at(-1)?.term ?? 0, others.at(-1)?.term ?? 0]
  return last === other ? some.length >= others.length : last > other
}

const describe = ({ list }: Entries): string => `[${list.map(({ text }) => text).join(' ')}]`
