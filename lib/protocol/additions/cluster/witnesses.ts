import { withhold } from '../../batch.ts'
import { configurationAt, type Configurations } from '../../configurations.ts'
import { FormerWitness } from '../../errors.ts'
import { serversOf, hasVote } from '../../members.ts'
import type { Append } from '../../messages.ts'
import type { LeaderState, State } from '../../state.ts'
import type { Index, Members, NodeId, MembershipChange } from '../../types.ts'

/**
 * Witnesses (thesis §11.7.2) vote and acknowledge entries like other servers, but their log has no commands. So they apply
 * nothing, never campaign, and have empty snapshots.
 *
 * These rules always hold:
 * - Every majority has a full server, so each committed command is on the disk of at least one.
 * - A server whose log lacks commands stays a witness as long as it keeps its disk.
 * - A witness is sent only what a full voter has on disk. Otherwise a leader's crash could leave the witness with the longest
 *   log, and it would refuse its vote to every server that can lead. A new voter counts once its own log gives it the vote,
 *   because only then can it campaign (§6).
 */

/** Is a server a witness in the configuration in force, or in one that a truncation can restore? */
export function isWitness(configurations: Configurations, id: NodeId): boolean {
  for (const { witnesses } of configurations) if (witnesses.includes(id)) return true
  return false
}

/** Does this server have no state, because it is a witness or was one? */
export const isStateless = ({ disk, configurations, config }: State): boolean =>
  disk.hasWithheldEntries || isWitness(configurations, config.id)

/** The last entry that a witness may be sent: one that a full voter has on disk. */
export const heldByFullVoter = (
  { members, configurations }: State,
  { progress }: LeaderState,
): Index =>
  progress.reduce((highest, { id, match }) => {
    const isVoter = hasVote(members, id) && hasVote(configurationAt(configurations, match), id)
    return match > highest && isVoter && !isWitness(configurations, id) ? match : highest
  }, 0)

/** The message for a witness: the same entries, without commands. */
export const withoutPayloads = (message: Append): Append => ({
  ...message,
  batches: message.batches.map(withhold),
})

/** Would a change turn a witness into a full server or back, or allow a majority of witnesses? */
export function witnessViolation(
  members: Members,
  { voters = [], learners = [], witnesses = [] }: MembershipChange,
  target: Pick<Members, 'voters' | 'witnesses'>,
): 'witness' | 'full' | undefined {
  const full = serversOf(members).filter((id) => !members.witnesses.includes(id))
  const asFull = [...voters, ...learners]
  const isConverted =
    asFull.some((id) => members.witnesses.includes(id) || witnesses.includes(id)) ||
    witnesses.some((id) => full.includes(id))
  if (isConverted) return 'witness'
  const voting = target.witnesses.filter((id) => target.voters.includes(id))
  return isWitnessMajorityPossible(target.voters.length, voting.length) ? 'full' : undefined
}

/** Could the witnesses alone be a majority of the voters? */
export const isWitnessMajorityPossible = (voters: number, witnesses: number): boolean =>
  witnesses * 2 > voters

/** Throws {@link FormerWitness} if the configuration makes this server a full one, although its log lacks commands. */
export function checkFormerWitness({ members, config }: State): void {
  const { id } = config
  if (serversOf(members).includes(id) && !members.witnesses.includes(id)) {
    throw new FormerWitness(id)
  }
}
