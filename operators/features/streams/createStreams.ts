import { checkConsumerName } from './checks.ts'
import { createConsume } from './consume.ts'
import { follow } from './follow.ts'
import { createLiveQuery, createStateViews } from './liveViews.ts'
import { proposePosition } from './positions.ts'
import type { Source } from './source.ts'
import type { FollowOptions, NodeStreams } from '../../types/streams.ts'

/** Creates the streams of a node on which applications build. */
export const createStreams = <S, C, Q, A>(source: Source<C>): NodeStreams<S, C, Q, A> => ({
  ...createStateViews<S, C>(source),
  liveQuery: createLiveQuery(source),
  follow: <T>(options?: FollowOptions) => follow<T, C>(source, options),
  consume: createConsume(source),
  consumers: () => Object.fromEntries(source.driver.deduplicator().consumers.positions),
  forgetConsumer: (name) => {
    checkConsumerName(name)
    return proposePosition(source, name, null)
  },
})
