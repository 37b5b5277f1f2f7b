import { allows } from '../levels.ts'
import { isCaughtUp } from '../reads.ts'
import { lacksSpace, leaderOf, peerOf, type State } from '../state.ts'
import { conflictWith, type Difference, type Findings } from '../state/comparison.ts'
import {
  findMismatch,
  findOtherInitial,
  firstOther,
  pathOf,
  type Manifest,
} from '../state/manifest.ts'
import type { StartCheck } from '../state/replay.ts'
import { findLack } from '../support/findLack.ts'
import type { Turn } from '../turn.ts'
import type { Index, NodeId } from '../types.ts'
import { ownCheck } from './poll.ts'
import { setReplay } from './replay.ts'
import { findUnguardedPart } from './newParts.ts'

/** What the report of a voter says about the state of a starting server (`startCheck.ts`). */

/** Whether a starting server can get this one's vote. A full disk would get no check into its log. */
export function isServing(state: State, check: Index = Infinity): boolean {
  const hasMissed =
    state.appliedIndex >= check && !state.comparison.checks.some(({ index }) => index === check)
  return isCaughtUp(state) && !lacksSpace(state) && !hasMissed
}

export function addAnswer(turn: Turn, from: NodeId, found: Findings): Turn {
  const { state } = turn
  const { start, unguardedPart = findUnguardedPart(state, ...manifestsOf(state, from)) } =
    state.comparison.replay
  if (start?.conflicts === undefined) return turn
  const conflict = conflictWith(found)
  const conflicts = new Map(start.conflicts).set(from, conflict && SUBJECTS[conflict.kind])
  return setReplay(turn, { unguardedPart, start: { ...start, conflicts } })
}

/** The manifests of this server and of a peer at the same check. */
function manifestsOf(state: State, id: NodeId) {
  const [own, other] = [ownCheck(state), peerOf(state, id).report?.manifest]
  return [own?.manifest, other?.index === own?.index ? other?.manifest : undefined] as const
}

const SUBJECTS: Readonly<Record<Difference['kind'], string>> = {
  outcome: 'the commands that fail',
  digest: 'the commands that fail',
  fingerprint: 'its fingerprint',
  changes: 'the rows of its database',
  migration: 'the migrations of its database',
}

export type Vote =
  | { readonly type: 'silent' | 'awaited' | 'abstains' | 'agrees' }
  | {
      readonly type: 'contradicts'
      readonly where: string
      /** Running servers would find it too, and refuse their callers. */
      readonly isFatal: boolean
      /** The states are equal, and only the code differs. */
      readonly isAboutCode?: boolean
      /** Absent if the hooks may explain the difference. */
      readonly manifest?: Manifest | undefined
    }

export function voteOf(state: State, { conflicts }: StartCheck, id: NodeId): Vote {
  if (!conflicts?.has(id)) return { type: 'silent' }
  const { isServing } = peerOf(state, id).report!
  const conflict = conflicts.get(id)
  const [own, manifest] = manifestsOf(state, id)
  if (!isServing) return { type: 'abstains' }
  if (conflict !== undefined) return { type: 'contradicts', where: conflict, isFatal: true }
  if (own && manifest) return compareManifests(state, own, manifest)
  const knowsChecks = (peer: NodeId | undefined): boolean =>
    peer === undefined ||
    !conflicts.has(peer) ||
    allows(peerOf(state, peer).level, 'namedComponents')
  return { type: knowsChecks(id) && knowsChecks(leaderOf(state)) ? 'awaited' : 'abstains' }
}

function compareManifests(state: State, own: Manifest, manifest: Manifest): Vote {
  const mismatch = findMismatch(own, manifest)
  const [component] = firstOther(own.components, manifest.components) ?? []
  if (component !== undefined)
    return { type: 'contradicts', where: mismatch?.where ?? nameOf(component), isFatal: true }
  const lack = findUnreadable(own, manifest) ?? findLackedCommand(state, manifest)
  if (lack !== undefined)
    return { type: 'contradicts', where: lack, isFatal: true, isAboutCode: !mismatch }
  const inInitial = findOtherInitial(own, manifest)
  if (inInitial !== undefined)
    return {
      type: 'contradicts',
      where: `the \`initial\` of ${inInitial}`,
      isFatal: false,
      isAboutCode: !mismatch,
      manifest,
    }
  if (mismatch === undefined) return { type: 'agrees' }
  const { where, isCertain } = mismatch
  return { type: 'contradicts', where, isFatal: false, manifest: isCertain ? manifest : undefined }
}

function findLackedCommand({ config }: State, { used = [] }: Manifest): string | undefined {
  const list = config.machine?.commands
  const [lack] = used.flatMap((command) => (list && findLack(list, command, Infinity)) ?? [])
  return lack && `what they do with the ${lack}, which is in the log and which this code lacks`
}

const nameOf = (component: string): string =>
  SUBJECTS[component.startsWith('changes') ? 'changes' : 'fingerprint']

/** A server without `restore` could not take a snapshot from such a peer. */
function findUnreadable(own: Manifest, other: Manifest): string | undefined {
  const part = other.parts.find(
    ({ name, hasPieces }) =>
      hasPieces === true && own.parts.some((it) => it.name === name && it.hooks === undefined),
  )
  return part && `the snapshots of ${pathOf(part.name)}, which need \`restore\``
}
