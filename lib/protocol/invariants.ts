/**
 * What holds for every step of one server, whatever its peers send. A step that breaks an invariant shows a bug in rxraft, so
 * the server stops before the step reaches the disk or the network. Sections are those of the paper.
 *
 * Each function returns what is wrong, or nothing. What must hold between servers is for the simulator and the explorer.
 */
import { lastIndexOf } from './batch.ts'
import { InvariantError } from './errors.ts'
import { termAt } from './log.ts'
import type { Message } from './messages.ts'
import { reachedByQuorum } from './quorum.ts'
import { progressOf, type State } from './state.ts'
import type { Step } from './turn.ts'

type Fault = string | undefined

/** Throws {@link InvariantError} for a false step. */
export function checkStep(before: State, step: Step): void {
  const { state } = step
  // The first step takes its term and its log from the disk.
  const earlier = before.disk.isLoaded ? before : state
  const fault =
    neverDecreases(earlier, state) ??
    neverPassesTheLog(state) ??
    savesEveryChange(earlier, step) ??
    neverSendsBeforeSaving(before, step) ??
    (state.config.checksAllInvariants === true ? costlyInvariants(earlier, step) : undefined)
  if (fault === undefined) return
  throw new InvariantError(
    `${state.config.id} has stopped before a false step: ${fault}. It would have gone from ${summaryOf(before)} to ` +
      `${summaryOf(state)}. Nothing of this step was saved or sent. Restart the server, and report this bug in rxraft`,
  )
}

const summaryOf = ({ role, term, log, commitIndex }: State): string =>
  `${role.type} (term ${term}, last entry ${log.lastIndex}, committed ${commitIndex})`

// Production checks the next four. Their cost does not grow with the log or with the commands of a step.

function neverDecreases(before: State, state: State): Fault {
  if (state.term < before.term) return 'the term decreases (§5.1)'
  if (state.commitIndex < before.commitIndex) return 'the commit index decreases (Figure 2)'
  if (state.appliedIndex < before.appliedIndex) return 'the applied index decreases (Figure 2)'
  if (state.term > before.term) return undefined
  if (before.vote !== undefined && state.vote !== before.vote)
    return 'the vote changes within a term (§5.2)'
  if (state.role.type === 'leader' && state.log.lastIndex < before.log.lastIndex)
    return "a leader's log shrinks (§5.3, Leader Append-Only)"
  return undefined
}

function neverPassesTheLog({ log, term, commitIndex, applyingIndex, snapshots }: State): Fault {
  if (commitIndex > log.lastIndex) return 'the commit index passes the log (§5.3)'
  if (applyingIndex > commitIndex) return 'the state machine gets an uncommitted entry (§5.3)'
  if (log.lastTerm > term) return 'the log has an entry of a later term (§5.1)'
  const covered = snapshots.latest?.index ?? 0
  if (covered > commitIndex) return 'a snapshot covers an uncommitted entry (§7)'
  if (log.base.index > covered) return 'the log drops an entry that no snapshot covers (§7)'
  return undefined
}

/** Term, vote and log are the persistent state of Figure 2. */
function savesEveryChange(before: State, { state, save }: Step): Fault {
  const ballot = save ?? before
  if (ballot.term !== state.term || ballot.vote !== state.vote)
    return 'the term or the vote is not saved (Figure 2)'
  const last = save?.batches.at(-1)
  const lastIndex = last ? lastIndexOf(last) : (save?.reset?.index ?? before.log.lastIndex)
  const lastTerm = last?.term ?? save?.reset?.term ?? before.log.lastTerm
  if (lastIndex !== state.log.lastIndex || lastTerm !== state.log.lastTerm)
    return 'the log is not saved (Figure 2)'
  return undefined
}

/** A message that vouches for the disk leaves when the disk has caught up, or with the save that it has waited for. */
function neverSendsBeforeSaving(before: State, step: Step): Fault {
  const { pendingSaves, log } = step.state
  if (pendingSaves.length === 0) return undefined
  const unsavedAfter = pendingSaves[0]!.after ?? log.lastIndex
  for (const { message } of step.send) {
    if (message.type === 'appended') {
      if (message.match > unsavedAfter && !hasWaited(message, before, step))
        return 'entries are acknowledged before they are saved (§5.3)'
    } else if (message.type === 'requestVote' || (message.type === 'vote' && message.granted)) {
      if (!message.pre && !hasWaited(message, before, step))
        return 'a vote is sent before it is saved (§5.2)'
    }
  }
  return undefined
}

function hasWaited(message: Message, { pendingSaves }: State, { state, save }: Step): boolean {
  const completed = pendingSaves.length + (save ? 1 : 0) - state.pendingSaves.length
  return pendingSaves
    .slice(0, completed)
    .some(({ afterSave }) => afterSave.some((waiting) => waiting.message === message))
}

// Tests in virtual time and `strict` also check these, which search the log, the members or the events.

const costlyInvariants = (before: State, step: Step): Fault =>
  keepsCommittedEntries(before, step) ??
  votesForFullLogs(before, step) ??
  leadsByQuorum(before, step.state) ??
  claimsOnlyWhatItHas(step) ??
  waitsForTheDisk(before, step)

function keepsCommittedEntries(before: State, { state, committed }: Step): Fault {
  const term = termAt(state.log, before.commitIndex)
  if (term !== undefined && term !== termAt(before.log, before.commitIndex))
    return 'a committed entry is replaced (§5.4.3, State Machine Safety)'
  if (committed.length === 0) return undefined
  if (state.snapshots.restoring !== undefined)
    return 'the state machine gets entries before their snapshot (§7)'
  const isInOrder = committed.every(
    (batch, i) => lastIndexOf(batch) + 1 === (committed[i + 1]?.index ?? state.applyingIndex + 1),
  )
  return isInOrder ? undefined : 'the state machine gets entries out of order (§5.3)'
}

function votesForFullLogs(before: State, { state, events }: Step): Fault {
  const { vote, term, log, config } = state
  const isNew = vote !== before.vote || term !== before.term
  // If the log has changed in this turn, the log at the time of the vote is unknown.
  if (!isNew || vote === undefined || vote === config.id || log !== before.log) return undefined
  const isDeserved = events.some((event) => {
    if (event.type !== 'received' || event.envelope.from !== vote) return false
    const { message } = event.envelope
    if (message.type !== 'requestVote' || message.pre || message.term !== term) return false
    return (message.lastTerm - log.lastTerm || message.lastIndex - log.lastIndex) >= 0
  })
  return isDeserved ? undefined : 'the vote goes to a candidate whose log is behind (§5.4.1)'
}

function leadsByQuorum(before: State, state: State): Fault {
  const { role, log, term, commitIndex, members, config, pendingSaves } = state
  if (role.type !== 'leader') return undefined
  if (state.vote !== config.id) return 'a leader has not voted for itself (§5.2)'
  if (log.lastTerm !== term) return 'a leader has no entry of its own term (§8)'
  if (role.progress.some(({ match }) => match > log.lastIndex))
    return "a follower's progress passes the log (§5.3)"
  const matchOf = (id: string) => progressOf(role, id)?.match ?? 0
  if (pendingSaves.some(({ after = Infinity }) => after < matchOf(config.id)))
    return 'a leader counts its own entries before they are saved (thesis §10.2.1)'
  const known = Math.max(before.commitIndex, state.snapshots.latest?.index ?? 0)
  if (before.role.type !== 'leader' || before.term !== term || commitIndex === known)
    return undefined
  if (termAt(log, commitIndex) !== term)
    return 'a leader commits an entry of an earlier term by counting (§5.4.2)'
  if (members === before.members && commitIndex > reachedByQuorum(members, matchOf))
    return 'a leader commits an entry that no quorum has (§5.3)'
  return undefined
}

function claimsOnlyWhatItHas({ state, send }: Step): Fault {
  for (const { message } of send) {
    if (message.term > state.term && !('pre' in message && message.pre))
      return 'a message has a later term than its sender (§5.1)'
    if ('commit' in message && message.commit > state.commitIndex)
      return 'a message calls an uncommitted entry committed (§5.3)'
  }
  return undefined
}

/** {@link neverSendsBeforeSaving} relies on the list of pending saves. */
function waitsForTheDisk(before: State, { state, save, events }: Step): Fault {
  if (before === state) return undefined
  const pending = before.pendingSaves.slice(events.filter(({ type }) => type === 'saved').length)
  if (state.pendingSaves.length !== pending.length + (save ? 1 : 0))
    return 'a save counts as done before the disk says so (Figure 2)'
  if (state.pendingSaves.slice(0, -1).some((it, i) => it.afterSave !== pending[i]!.afterSave))
    return 'a message waits for an earlier save than the last (Figure 2)'
  return undefined
}
