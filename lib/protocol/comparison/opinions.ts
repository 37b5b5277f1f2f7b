import { allows } from '../levels.ts'
import type { Report } from '../notes.ts'
import { isCaughtUp } from '../reads.ts'
import { lacksSpace, leaderOf, peerOf, type State } from '../state.ts'
import { conflictWith, type Difference, type Peer, type Topic } from '../state/comparison.ts'
import {
  findMismatch,
  findOtherInitial,
  firstOther,
  pathOf,
  type Manifest,
} from '../state/manifest.ts'
import type { Opinion, StartCheck } from '../state/replay.ts'
import { findLack } from '../support/findLack.ts'
import { update, type Turn } from '../turn.ts'
import type { Index, NodeId } from '../types.ts'
import { findUnguardedPart } from './newParts.ts'

/** What the report of a voter says about the state of a starting server (`startCheck.ts`). */

/** Whether a starting server can get this one's word. A full disk would get no check into its log. */
export function isServing(state: State, check: Index = Infinity): boolean {
  const hasMissed = state.appliedIndex >= check && !state.comparison.checks.includes(check)
  return isCaughtUp(state) && !lacksSpace(state) && !hasMissed
}

export function noteOpinion(
  turn: Turn,
  from: NodeId,
  report: Report,
  found: Pick<Peer, Topic>,
): Turn {
  const { replay } = turn.state.comparison
  const { start } = replay
  if (start?.begunAt === undefined) return turn
  const conflict = conflictWith(found)
  const opinion: Opinion = {
    isServing: report.isServing ?? report.replay === undefined,
    conflict: conflict && SUBJECTS[conflict.kind],
    manifest: report.manifest?.index === start.own?.index ? report.manifest?.manifest : undefined,
  }
  const opinions = new Map(start.opinions).set(from, opinion)
  const { unguardedPart = findUnguardedPart(turn.state, start.own?.manifest, opinion.manifest) } =
    replay
  const noted = { ...replay, unguardedPart, start: { ...start, opinions } }
  return update(turn, { comparison: { replay: noted } })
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

export function voteOf(state: State, { opinions, own }: StartCheck, id: NodeId): Vote {
  const opinion = opinions.get(id)
  if (opinion === undefined) return { type: 'silent' }
  const { isServing, conflict, manifest } = opinion
  if (!isServing) return { type: 'abstains' }
  if (conflict !== undefined) return { type: 'contradicts', where: conflict, isFatal: true }
  if (own && manifest) return compareManifests(state, own.manifest, manifest)
  const knowsChecks = (peer: NodeId | undefined): boolean =>
    peer === undefined ||
    !opinions.has(peer) ||
    allows(peerOf(state, peer).seal ?? 0, 'namedComponents')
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
