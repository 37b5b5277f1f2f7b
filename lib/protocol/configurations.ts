import type { Batch } from './batch.ts'
import { InvariantError } from './errors.ts'
import { membersIn, hasVote } from './members.ts'
import type { Index, Members, NodeId } from './types.ts'

/**
 * The configurations of a log. The last one is in force, committed or not (§6). If a truncation removes it, the one before is in
 * force again. The first one also counts for all entries before it.
 */
export type Configurations = readonly Members[]

/** The configuration in force after the entry at `index`. */
export const configurationAt = (configurations: Configurations, index: Index): Members =>
  configurations.findLast((members) => members.index <= index) ?? configurations[0]!

/** Does a server belong to the configuration in force, or to one that a truncation can restore? */
export const isMember = (configurations: Configurations, id: NodeId): boolean =>
  configurations.some((members) => hasVote(members, id) || members.learners.includes(id))

/** The configurations after `batches` have replaced all entries after `lastKept`. */
export function replaceAfter(
  configurations: Configurations,
  lastKept: Index,
  batches: readonly Batch[],
): Configurations {
  const added = batches.filter(({ kind }) => kind === 'members').map(read)
  const isKept = (members: Members): boolean => members.index <= lastKept
  if (added.length === 0 && configurations.every(isKept)) return configurations
  return [...configurations.filter(isKept), ...added]
}

/** Drops the configurations that no truncation can restore, because a later one is committed. */
export function dropSuperseded(configurations: Configurations, commitIndex: Index): Configurations {
  const first = configurations.findLastIndex((members) => members.index <= commitIndex)
  return first > 0 ? configurations.slice(first) : configurations
}

function read(batch: Batch): Members {
  const members = membersIn(batch)
  if (members === undefined) {
    throw new InvariantError(`entry ${batch.index} should contain a configuration, and does not`)
  }
  return members
}
