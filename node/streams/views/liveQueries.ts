import { Observable } from 'rxjs'
import { FOR_CLIENT } from '../../../lib/support/clientMemory.ts'
import type { MachineStreams } from '../../../lib/types/streams.ts'
import { fixQuery } from '../queryKey.ts'
import type { Source } from '../source.ts'
import { presentViews } from './progress.ts'
import { QueryReader, type Comparer, type Queries } from './queryReader.ts'
import { ViewQueue } from './queue.ts'

/** Creates `node.liveQuery`. Subscribers of equal queries share one reader. */
export function createLiveQuery<Q, A>(
  source: Source,
): MachineStreams<unknown, never, Q, A>['liveQuery'] {
  let queue: ViewQueue | undefined
  // Clients have readers of their own, because a lack of memory ends only those.
  const groups: Queries[] = []
  return (query, isEqual) =>
    new Observable<A>((subscriber) => {
      const isCounted = (isEqual as unknown) === FOR_CLIENT
      const queries: Queries = (groups[Number(isCounted)] ??= {
        queue: (queue ??= new ViewQueue(source, presentViews)),
        readers: new Map(),
        runs: 0,
        isCounted,
      })
      if (!queries.queue.admit(subscriber)) return
      // The reader may outlive this subscriber, who is free to change its query.
      const { key = Symbol(), get } = fixQuery(query)
      const reader = queries.readers.get(key) ?? new QueryReader(queries, key, get)
      queries.readers.set(key, reader)
      reader.subscribe(
        subscriber,
        typeof isEqual === 'function' ? (isEqual as Comparer) : undefined,
      )
    })
}
