import { takeUntil, timer, VirtualTimeScheduler } from 'rxjs'
import type { NodeId } from '../../lib/types.ts'
import type { ProposalProgress, RaftNode } from '../../operators/types/node.ts'
import { cluster, seeded, type Cluster } from '../../testing/index.ts'
import { QUIET_MS, FAULTY_MS, faultyOptions } from './faults.ts'

/** The last progress of a proposal, or its error. */
export type End = ProposalProgress<number> | Error

export interface Chaos {
  readonly words: readonly string[]
  readonly ends: ReadonlyMap<string, readonly End[]>
  /** The words that each server has applied at the end, in the order of the log. */
  readonly logs: readonly (readonly string[])[]
  /** Contradictions between servers, or between two runs of one, about an entry or a term. */
  readonly disagreements: readonly string[]
}

/**
 * Runs a cluster while servers crash, restart and are cut off, disks are slow, and messages are lost,
 * duplicated and late. A client proposes a word to some server every 4 ms. Then all faults end. The same
 * seed gives the same run. With `forward`, followers forward proposals, without request ids that would
 * reveal duplicates.
 */
export function chaos(seed: number, { forward = false } = {}): Chaos {
  const scheduler = new VirtualTimeScheduler()
  const random = seeded(seed)
  const ids = ['a', 'b', 'c', 'd', 'e'].slice(0, seed % 2 === 0 ? 3 : 5)
  const servers = cluster({
    ids,
    machine: { initial: 0, apply: (count: number, _: string) => [count + 1, count + 1] as const },
    electionTimeout: [30, 60],
    heartbeat: 10,
    forward,
    ...faultyOptions({ ids, scheduler, random, crashEvery: 70 }),
    scheduler,
    seed,
  })
  const disagreements = recordDisagreements(servers)
  const ends = propose(servers, scheduler, random, forward ? submitted : proposed)
  servers.connect(timer(FAULTY_MS + QUIET_MS, scheduler))
  scheduler.flush()
  const logs = ids.map((id) =>
    servers
      .node(id)
      .history(1)
      .map(({ command }) => command),
  )
  return { words: [...ends.keys()], ends, logs, disagreements }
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

/** Proposes words to random servers during the faults, and a last one to every server. */
function propose(
  servers: Cluster<string, number>,
  scheduler: VirtualTimeScheduler,
  random: () => number,
  proposeWord: Propose,
): Map<string, End[]> {
  const ends = new Map<string, End[]>()
  const begin = (word: string, id: NodeId): void => {
    const ended: End[] = []
    ends.set(word, ended)
    proposeWord(servers.node(id), word, (end) => ended.push(end))
  }
  timer(30, 4, scheduler)
    .pipe(takeUntil(timer(FAULTY_MS, scheduler)))
    .subscribe((i) => begin(`w${i}`, servers.ids[Math.floor(random() * servers.ids.length)]!))
  timer(FAULTY_MS + QUIET_MS - 100, scheduler).subscribe(() => {
    for (const id of servers.ids) begin(`last of ${id}`, id)
  })
  return ends
}

/** Records contradictions between servers, over all their restarts. */
function recordDisagreements(servers: Cluster<string, number>): string[] {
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
