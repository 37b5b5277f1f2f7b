import { EMPTY, noop } from 'rxjs'
import type { Millis } from '../../../lib/protocol/types.ts'
import type { RaftNode } from '../../../lib/types/node.ts'
import { faultyCluster, QUIET_MS } from './faultyCluster.ts'

type Words = readonly string[]
type Node = RaftNode<string, number, 'all', Words>

/** A write of one word, or a read of all words, with its times. */
export interface Operation {
  readonly word: string | undefined
  readonly from: Millis
  /** `undefined` without a response. */
  to: Millis | undefined
  /** Number of words when the operation took effect. */
  length: number | undefined
  /** Result of a read. */
  words: Words | undefined
}

export interface RunResult {
  readonly operations: readonly Operation[]
  /** The words that each server has applied at the end. */
  readonly logs: readonly Words[]
  readonly leaders: number
  readonly faults: Readonly<Record<'partition' | 'crash' | 'pause', number>>
}

const FAULTY_MS = 1_500

/** A state machine that appends words to a list. */
const list = {
  initial: [] as Words,
  apply: (words: Words, word: string) => [[...words, word], words.length + 1] as const,
  query: (words: Words, _: 'all') => words,
}

/** Reads and writes at random servers, which also pause. `onNode` gets each node before it starts. */
export function readingAndWriting(seed: number, onNode: (node: Node) => void = noop): RunResult {
  const faults = { faultyMs: FAULTY_MS, crashEvery: 150, pauseEvery: 120, reportsCrashes: false }
  const { servers, clock, counts, pick, every, run, logs } = faultyCluster(seed, faults, {
    machine: list,
  })
  let leaders = 0
  const watch = (node: Node) => {
    node.role$.subscribe(({ role }) => (leaders += role === 'leader' ? 1 : 0))
    onNode(node)
    return EMPTY
  }
  for (const id of servers.ids) servers.watch(id, watch).subscribe()
  const operations: Operation[] = []
  // Times come from the clock of the cluster, which no pause stops.
  const ask = (word: string | undefined): void => {
    const operation: Operation = {
      word,
      from: clock.now(),
      to: undefined,
      length: undefined,
      words: undefined,
    }
    operations.push(operation)
    const ended = (length: number, words?: Words) =>
      Object.assign(operation, { to: clock.now(), length, words })
    const node = servers.node(pick())
    if (word !== undefined) node.submit(word, { applied: (length) => ended(length), failed: noop })
    else node.query('all').subscribe({ next: (words) => ended(words.length, words), error: noop })
  }
  every(6, (i) => ask(`w${i}`), 100)
  every(6, () => ask(undefined), 103)
  clock.at(FAULTY_MS + QUIET_MS - 100, () => {
    for (const id of servers.ids)
      servers.node(id).submit(`last ${id}`, { applied: noop, failed: noop })
  })
  run()
  return { operations, logs: logs(), leaders, faults: counts }
}
