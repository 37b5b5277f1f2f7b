import { distinctUntilChanged, map, share, type Observable } from 'rxjs'
import type { Index } from '../../../lib/protocol/types.ts'
import type { Commit, RaftNode } from '../../../lib/types/node.ts'
import type { LogEvent } from '../protocol/logEvent.ts'
import type { WatchSource } from './logTailer.ts'

/** Commands read from the log at a time. */
const PIECE = 256

/** A subscription to `status$` takes about 10 kB, so all watches of a node share one. */
const growths = new WeakMap<object, Observable<unknown>>()

/** The commands in a node's log. */
export function commitsOf<C>(
  node: Pick<RaftNode<C, unknown>, 'history' | 'status$'>,
): WatchSource<Commit<C>> {
  const grown$ =
    growths.get(node) ??
    node.status$.pipe(
      map(({ appliedIndex }) => appliedIndex),
      distinctUntilChanged(),
      share(),
    )
  growths.set(node, grown$)
  const read = (from: Index) => {
    const commits = node.history(from, PIECE)
    const items = commits.map((item): LogEvent<Commit<C>> => ({ index: item.index, item }))
    return { items, next: (commits.at(-1)?.index ?? from - 1) + 1 }
  }
  return { read, grown$ }
}
