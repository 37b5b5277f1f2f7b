import type { Members, Millis, NodeId } from '../../lib/protocol/types.ts'

/** A server that is further behind does not help when another one fails. */
const MAX_BEHIND: Millis = 1_000

/** What decides whether a server counts. */
export interface Condition {
  readonly isAnswering: boolean
  /** The age of the first log entry that it lacks; 0 if it has all. */
  readonly behind: Millis
  /** It is short of memory or of disk space. */
  readonly isFull: boolean
}

/** Can the cluster rely on the server? It answers, is at most 1 s behind, and has room on its disk. */
export const isGood = ({ isAnswering, behind, isFull }: Condition): boolean =>
  isAnswering && behind <= MAX_BEHIND && !isFull

/**
 * How many more servers may fail before writes stop. Each majority must remain, and in it one server that has the
 * commands: a witness has none. During a membership change, this holds for the old and for the new voters.
 */
export function spareServers(
  { voters, outgoing, witnesses }: Pick<Members, 'voters' | 'outgoing' | 'witnesses'>,
  isGoodServer: (id: NodeId) => boolean,
): number {
  const halves = outgoing.length === 0 ? [voters] : [voters, outgoing]
  const spare = halves.map((half) => {
    const good = half.filter(isGoodServer)
    const full = good.filter((id) => !witnesses.includes(id))
    const majority = Math.floor(half.length / 2) + 1
    return Math.min(good.length - majority, full.length - 1)
  })
  return Math.max(0, Math.min(...spare))
}
