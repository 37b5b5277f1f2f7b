import type { Millis, NodeId } from 'rxraft'
import { CHECK, list } from './doubts.ts'
import { firstSaved, type Profile, type Saved } from './profile.ts'

/** When a replica may set its damaged files aside: rules 17 to 20 of docs/internals/replicas.md. */

const MAX_HEALINGS = 2
const DAY_MS = 86_400_000

/** What a replica with damaged files knows without asking. */
export interface Damaged {
  readonly isAlone: boolean
  readonly hasFixedId: boolean
  /** The confirmed identity of its cluster, if a sound file has it. */
  readonly identity: string | undefined
  /** When it set files aside before, by the wall clock. `undefined` for a time that is lost. */
  readonly healedAt: readonly (Millis | undefined)[]
}

export type Refusal = 'alone' | 'fixed-id' | 'no-proof' | 'repeats'

/** Why no answer of the others could allow healing. */
export function refusalOf(damaged: Damaged, now: Millis): Refusal | undefined {
  if (damaged.isAlone) return 'alone'
  if (damaged.hasFixedId) return 'fixed-id'
  if (damaged.identity === undefined) return 'no-proof'
  const recent = damaged.healedAt.filter((at = now) => Math.abs(now - at) < DAY_MS)
  return recent.length >= MAX_HEALINGS ? 'repeats' : undefined
}

export const REFUSALS: Readonly<Record<Refusal, string>> = {
  alone: 'it has no `discover`, so no other replica has its data',
  'fixed-id':
    'its id is fixed, and could vote twice with new files. Start it without a fixed id, or on a new directory with another one',
  'no-proof':
    'no sound file says which cluster it belongs to. If the other replicas have a leader, start this one on a new directory',
  repeats: `it has healed ${MAX_HEALINGS} times within 24 hours, and is damaged again. Check the disk, and what else writes to the directory. To allow another attempt, move its folders damaged-N elsewhere`,
}

/**
 * The probe of a damaged replica: that of a stranger that wants to leave the cluster. No replica counts on it, and a
 * leader releases it only while no change is under way.
 */
export const inquiryOf = (identity: string, incarnation: string): Profile => ({
  ...firstSaved(`damaged-${incarnation}`, false),
  incarnation,
  address: undefined,
  settings: 'damaged',
  identity: undefined,
  joins: identity,
  leaderAddress: undefined,
  voters: [],
  last: { index: 0, term: 0 },
  isCaughtUp: false,
  leaving: { needsSuccessor: false },
  leavers: [],
  resize: undefined,
  lead: undefined,
})

/**
 * Why the replies to one round of inquiries prove no leader with a quorum; `undefined` if they do. The damaged replica
 * has no port, so it is never among them.
 */
export function lackOfQuorum(inquiry: Profile, replies: readonly Profile[]): string | undefined {
  const own = replies.filter(({ identity }) => identity === inquiry.joins)
  if (own.length === 0)
    return replies.some(({ identity }) => identity !== undefined)
      ? 'only replicas of another cluster answer. Check `discover` and `directory`'
      : `no replica of its cluster answers. ${CHECK}`
  const [leader] = own.filter(({ lead }) => lead).sort((a, b) => b.last.term - a.last.term)
  if (leader?.lead === undefined) return `its cluster has no leader. ${CHECK}`
  const { voters, lead } = leader
  // A leader takes a second to notice silence, and a reply alone does not show that it reaches the voter.
  const isPresent = (voter: NodeId): boolean =>
    !lead.unsteady.includes(voter) && own.some(({ id }) => id === voter)
  const missing = voters.filter((voter) => !isPresent(voter))
  if (2 * missing.length >= voters.length)
    return `the leader has no quorum without the voters ${list(missing)}, which are silent or leaving. ${CHECK}`
  return lead.released.includes(inquiry.incarnation)
    ? undefined
    : 'the leader is changing the members. This ends by itself while a quorum runs'
}

/** What a replica begins with after it has set files aside. It never bootstraps. */
export const healedSaved = (id: NodeId, belongsTo: string | undefined): Saved => ({
  ...firstSaved(id, false),
  knowsCluster: true,
  belongsTo,
})
