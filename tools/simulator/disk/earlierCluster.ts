import { noop, type Batch } from '../../../lib/protocol/batch.ts'
import { namingEntry } from '../../../lib/protocol/entries/naming.ts'
import type { Save } from '../../../lib/protocol/storage.ts'
import type { Members, NodeId, Term } from '../../../lib/protocol/types.ts'
import { Prng } from '../../../extensions/testing/prng.ts'

/**
 * What the last initial member's disk has from an earlier cluster: a complete log, or only an uncommitted
 * first entry.
 */
export type EarlierCluster = 'confirmed' | 'unconfirmed' | 'none'

/** Probability that a run has such a disk. */
const PROBABILITY = 0.15

/** Terms that only the earlier cluster uses, so that checkers cannot confuse the entries of both. */
const TERM: Term = 1_000

const IDENTITY = 'earlier'.split('').reduce((hex, it) => hex + it.charCodeAt(0).toString(16), '')

export function drawEarlierCluster(seed: number, nodes: number): EarlierCluster {
  const chance = new Prng(seed, 'earlier cluster')
  if (nodes < 3 || !chance.is(PROBABILITY)) return 'none'
  return chance.is(0.7) ? 'confirmed' : 'unconfirmed'
}

/**
 * Whether the server with the old disk starts together with the others, which may elect it and continue the
 * earlier cluster. Otherwise it starts after most of them have formed a new cluster, which rejects it.
 */
export const startsWithOthers = (seed: number): boolean => new Prng(seed, 'earlier server').is(0.5)

/** Content of the old disk. Its cluster had the same name and members. */
export function earlierSave(
  server: NodeId,
  initialMembers: Members,
  kind: Exclude<EarlierCluster, 'none'>,
): Save {
  const isConfirmed = kind === 'confirmed'
  const id = IDENTITY.padEnd(32, '0')
  const first = namingEntry({ index: 1, term: TERM }, { identity: id, members: initialMembers })
  const others: readonly Batch[] = isConfirmed ? [2, 3, 4].map((index) => noop(index, TERM)) : []
  return {
    type: 'save',
    sequence: 0,
    term: TERM,
    vote: undefined,
    batches: [first, ...others],
    identity: { server, id, isConfirmed, initialMembers },
  }
}

/** What each member has after an upgrade from a release without levels: a log whose entry 1 has none. */
export function upgradedSave(server: NodeId, initialMembers: Members): Save {
  const id = 'ab'.repeat(16)
  return {
    type: 'save',
    sequence: 0,
    term: 1,
    vote: undefined,
    batches: [namingEntry({ index: 1, term: 1 }, { identity: id, members: initialMembers })],
    identity: { server, id, isConfirmed: true, initialMembers },
  }
}
