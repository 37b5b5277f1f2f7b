import type { AppliedBatch, AppliedEvent } from '../events.ts'
import { addFingerprints } from './fingerprints.ts'
import type { Outcomes } from './state/outcomes.ts'
import { reportResults } from '../results.ts'
import { patchTurn, update, type Turn } from '../turn.ts'
import type { Index } from '../types.ts'

/** No save releases the results with this number. */
const AFTER_CHECK = Infinity

/**
 * A failure waits until it is on disk: other code must not turn it into a success in a replay. A failure in a replay
 * first waits for its check (`replay.ts`).
 */
export function handleApplied(before: Turn, event: AppliedEvent): Turn {
  const { inherited = 0 } = event
  const isNews = inherited > before.state.comparison.inherited
  const turn = setOutcomes(
    isNews ? update(before, { comparison: { inherited } }) : before,
    event.outcomes,
  )
  const { heldResults, comparison } = turn.state
  const { replay } = comparison
  if (replay.doubts.length === 0) return holdUntilSaved(turn, event)
  return update(turn, {
    heldResults: [...heldResults, { sequence: AFTER_CHECK, event }],
    comparison: { replay: { ...replay, lastRun: event.index } },
  })
}

/** The failures of a replay have passed their check. */
export function releaseChecked(turn: Turn): Turn {
  const { heldResults } = turn.state
  const rest = heldResults.filter(({ sequence }) => sequence !== AFTER_CHECK)
  return heldResults
    .slice(rest.length)
    .reduce((next, { event }) => holdUntilSaved(next, event), update(turn, { heldResults: rest }))
}

/** A state that a copy is about to replace reports and saves nothing. */
const isVoid = ({ state: { comparison } }: Turn): boolean =>
  comparison.repair !== undefined && comparison.replay.start?.isCopying === true

/** The storage gets a copy of the failures in a database. */
export const copyFailures = (turn: Turn, failed: readonly Index[]): Turn =>
  isVoid(turn) ? turn : patchTurn(turn, { failed: turn.failed.concat(failed) })

function holdUntilSaved(turn: Turn, given: AppliedEvent): Turn {
  const { heldResults, lastSave, comparison } = turn.state
  const event =
    comparison.repair && isVoid(turn)
      ? { ...given, batches: given.batches.map(withoutResults), failed: undefined }
      : given
  const { failed } = event
  if (failed === undefined && heldResults.length === 0) return passOn(turn, event)
  const sequence = failed === undefined ? heldResults.at(-1)!.sequence : lastSave + 1
  const held = update(turn, { heldResults: [...heldResults, { sequence, event }] })
  return patchTurn(held, { failed: turn.failed.concat(failed ?? []) })
}

/** A save is on disk: reports the results that waited for it. */
export function releaseResults(turn: Turn, saved: number): Turn {
  const { heldResults } = turn.state
  if (heldResults.length === 0) return turn
  const rest = heldResults.filter(({ sequence }) => sequence > saved)
  return heldResults
    .filter(({ sequence }) => sequence <= saved)
    .reduce((next, { event }) => passOn(next, event), update(turn, { heldResults: rest }))
}

/** A server whose state differs gives its callers no results. */
function passOn(turn: Turn, event: AppliedEvent): Turn {
  const { batches } = event
  const differs = turn.state.comparison.difference !== undefined
  return batches.reduce(
    (noted, { fingerprints }) =>
      fingerprints === undefined ? noted : addFingerprints(noted, fingerprints),
    reportResults(turn, differs ? { ...event, batches: batches.map(withoutResults) } : event),
  )
}

const withoutResults = ({ batch }: AppliedBatch): AppliedBatch => ({
  batch,
  results: [],
  isCovered: true,
})

/** The state machine says which commands have failed. */
export function setOutcomes(turn: Turn, outcomes: Outcomes | undefined): Turn {
  const { comparison } = turn.state
  if (outcomes === undefined || outcomes === comparison.outcomes) return turn
  const isAlert = comparison.isAlert || outcomes.failed.length > 0
  return update(turn, { comparison: { outcomes, isAlert } })
}
