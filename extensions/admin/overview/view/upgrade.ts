import type { UpgradeView } from '../view.ts'
import type { Situation } from './members.ts'

/** The highest version that no member is known to lack, if it is above the one in force. */
export function upgradeOf({ members, source }: Situation): UpgradeView | undefined {
  const { machineVersion: from, isCaughtUp } = source.facts
  const withState = members.filter(({ role }) => role !== 'witness')
  // A server that replays its log passes through earlier versions, and a witness has no machine.
  const knowsVersion = isCaughtUp && withState.some(({ history }) => history === source)
  if (from === undefined || !knowsVersion) return undefined
  const known = withState
    .map(({ id, history }) => history.facts.versions?.[id] ?? source.facts.versions?.[id])
    .filter((version) => typeof version === 'number')
  const to = Math.min(...known)
  return known.length > 0 && to > from ? { from, to } : undefined
}
