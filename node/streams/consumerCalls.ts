import { concatMap, defer, map, raceWith, type Observable } from 'rxjs'
import { ConfigError, NoState, Timeout } from '../../lib/protocol/errors.ts'
import { isStateless } from '../../lib/protocol/additions/cluster/witnesses.ts'
import { leaderOf } from '../../lib/protocol/state.ts'
import type { Mark } from '../../lib/protocol/entries/marks.ts'
import type { Index } from '../../lib/protocol/types.ts'
import type { ConsumerStatus } from '../../lib/types/streams.ts'
import { askUntil, deadline } from '../comparison/calls.ts'
import { pausedAt } from './attempts.ts'
import { resumableAfter } from './pages.ts'
import { proposeMark } from './positions.ts'
import type { Source } from './source.ts'

/** The first position from `position` on after which this server has all commits, in its outbox or its log. */
export const deliverableAfter = (source: Source, position: Index): Index =>
  Math.min(Math.max(position, source.driver.facts().outbox.base), resumableAfter(source, position))

/** Implements `node.consumerStatus`. */
export function consumerStatus(source: Source): readonly ConsumerStatus[] {
  // A witness sees no commands, so its consumers seem to be done.
  if (isStateless(source.dispatcher.state)) return []
  const { consumers, outbox } = source.driver.facts()
  const { base } = source.dispatcher.state.log
  return [...consumers.positions].map(([name, position]) => {
    const inLog = Math.max(0, outbox.base - Math.max(position, base.index))
    const status = { name, position, lag: inLog + outbox.countAfter(position) }
    const shortfall = source.shortfalls.get(name)
    const lacking = shortfall?.position === position ? shortfall.after : 0
    const after = Math.max(deliverableAfter(source, position), lacking)
    const paused = pausedAt(source, name)
    if (after > position) return { ...status, state: 'behind', blockedAt: after }
    if (paused !== undefined) return { ...status, state: 'paused', blockedAt: paused }
    return { ...status, state: 'running' }
  })
}

/** Implements `node.resumeConsumer`. `caughtUp$` emits when this server has applied all that was committed. */
export const resumeConsumer = (
  source: Source,
  caughtUp$: Observable<unknown>,
  name: string,
  skip: Index | undefined,
): Observable<void> =>
  caughtUp$.pipe(
    concatMap(() => {
      const { dispatcher, driver } = source
      checkResume(source, name, skip)
      const deaths = () => driver.facts().consumers.attempts.get(name)?.terms ?? []
      const survived = deaths().filter((term) => term < dispatcher.state.term)
      const mark: Mark =
        skip === undefined ? { consumer: name, survived } : { consumer: name, index: skip }
      const isDone = (): boolean =>
        skip === undefined
          ? !deaths().some((term) => survived.includes(term))
          : (driver.facts().consumers.positions.get(name) ?? skip) >= skip
      return askForMark(source, mark, isDone)
    }),
  )

/** Implements `node.forgetConsumer`. */
export const forgetConsumer = (
  source: Source,
  caughtUp$: Observable<unknown>,
  name: string,
): Observable<void> =>
  defer(() => {
    const { dispatcher, driver } = source
    const mark = { consumer: name, index: null }
    // A witness cannot see that the consumer is gone, so it refuses with the name of the leader.
    if (dispatcher.state.role.type === 'leader' || isStateless(dispatcher.state))
      return proposeMark(source, mark)
    const isDone = (): boolean => !driver.facts().consumers.positions.has(name)
    return caughtUp$.pipe(concatMap(() => askForMark(source, mark, isDone)))
  })

/** Asks the leader for a mark, from any server, and emits once it has had its effect here. */
function askForMark(
  { dispatcher, settings }: Source,
  mark: Mark,
  isDone: () => boolean,
): Observable<void> {
  const { scheduler, proposeTimeout } = settings
  const late$ = deadline(proposeTimeout, scheduler).pipe(
    map(() => {
      throw new Timeout(proposeTimeout, 'unknown')
    }),
  )
  return askUntil(dispatcher, { type: 'markWanted', mark }, isDone, scheduler).pipe(raceWith(late$))
}

function checkResume({ dispatcher, driver }: Source, name: string, skip = 0): void {
  if (isStateless(dispatcher.state)) throw new NoState(leaderOf(dispatcher.state))
  const names = [...driver.facts().consumers.positions.keys()]
  if (!names.includes(name)) {
    const expected =
      names.length === 0 ? 'one that has run: none has' : `one of ${names.join(', ')}`
    throw new ConfigError('the name of a consumer', name, expected)
  }
  const { appliedIndex } = dispatcher.state
  if (skip > appliedIndex)
    throw new ConfigError(
      'skip',
      skip,
      `an index that the log has reached: at most ${appliedIndex}`,
    )
}
