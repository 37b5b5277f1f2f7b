import type { NodeId } from '../../../lib/protocol/types.ts'
import type { ProposalProgress, RaftNode } from '../../../lib/types/node.ts'
import type { VirtualCluster } from '../virtualCluster.ts'
import { QUIET_MS, FAULTY_MS, faultyCluster } from './faultyCluster.ts'

/** The last progress of a proposal, or its error. */
export type End = ProposalProgress<number> | Error

export interface Proposing {
  readonly words: readonly string[]
  readonly ends: ReadonlyMap<string, readonly End[]>
  /** The words that each server has applied at the end, in the order of the log. */
  readonly logs: readonly (readonly string[])[]
  /** Contradictions between servers, or between two runs of one, about an entry or a term. */
  readonly disagreements: readonly string[]
}

/**
 * Proposes a word to some server every 4 ms during the faults, and a last one to every server. With
 * `forward`, followers forward proposals, without request ids that would reveal duplicates.
 */
export function proposing(seed: number, { forward = false } = {}): Proposing {
  const machine = {
    initial: 0,
    apply: (count: number, _: string) => [count + 1, count + 1] as const,
  }
  const { servers, clock, pick, every, run, logs } = faultyCluster(
    seed,
    { crashEvery: 70 },
    { machine, forward },
  )
  const disagreements = recordDisagreements(servers)
  const ends = new Map<string, End[]>()
  const propose = forward ? submitted : proposed
  const begin = (word: string, id: NodeId): void => {
    const ended: End[] = []
    ends.set(word, ended)
    propose(servers.node(id), word, (end) => ended.push(end))
  }
  every(4, (i) => begin(`w${i}`, pick()), 30)
  clock.at(FAULTY_MS + QUIET_MS - 100, () => {
    for (const id of servers.ids) begin(`last of ${id}`, id)
  })
  run()
  return { words: [...ends.keys()], ends, logs: logs(), disagreements }
}

type Propose = (node: RaftNode<string, number>, word: string, onEnd: (end: End) => void) => void

const proposed: Propose = (node, word, onEnd) => {
  let last: ProposalProgress<number> | undefined
  node.propose(word, { timeout: 100 }).subscribe({
    next: (progress) => (last = progress),
    error: (error: unknown) => onEnd(error as Error),
    complete: () => onEnd(last!),
  })
}

const submitted: Propose = (node, word, onEnd) =>
  node.submit(word, {
    applied: (result, index, term) => onEnd({ type: 'applied', result, index, term }),
    failed: onEnd,
  })

/** Records contradictions between servers, over all their restarts. */
function recordDisagreements(servers: VirtualCluster<number, string, number>): string[] {
  const disagreements: string[] = []
  const known = new Map<string, string>()
  const note = (what: string, is: string): void => {
    const before = known.get(what) ?? is
    if (before !== is) disagreements.push(`${what} is ${before} and ${is}`)
    known.set(what, before)
  }
  for (const id of servers.ids) {
    servers
      .watch(id, (node) => node.commits$)
      .subscribe(({ index, term, command }) => note(`entry ${index}`, `${command}@${term}`))
    servers
      .watch(id, (node) => node.role$)
      .subscribe(({ role, term }) => {
        if (role === 'leader') note(`the leader of term ${term}`, id)
      })
  }
  return disagreements
}
