import { Observable } from 'rxjs'
import { fixWithKey, QUERY } from '../../../lib/codec/request.ts'
import { FOR_CLIENT } from '../../../lib/support/clientMemory.ts'
import type { MachineStreams } from '../../../lib/types/streams.ts'
import { withFixed } from '../../calls/reads/fixedQuery.ts'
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
  return (given, isEqual) =>
    withFixed(
      given,
      (query) =>
        new Observable<A>((subscriber) => {
          const isCounted = (isEqual as unknown) === FOR_CLIENT
          const queries: Queries = (groups[Number(isCounted)] ??= {
            queue: (queue ??= new ViewQueue(source, presentViews)),
            readers: new Map(),
            runs: 0,
            isCounted,
          })
          if (!queries.queue.admit(subscriber)) return
          const { key, value } = fixWithKey(query, QUERY)
          const reader = queries.readers.get(key) ?? new QueryReader(queries, key, value)
          queries.readers.set(key, reader)
          reader.subscribe(
            subscriber,
            typeof isEqual === 'function' ? (isEqual as Comparer) : undefined,
          )
        }),
    )
}
