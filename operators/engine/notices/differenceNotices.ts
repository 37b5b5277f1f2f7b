import {
  concatMap,
  distinctUntilChanged,
  map,
  pairwise,
  pipe,
  type OperatorFunction,
  type SchedulerLike,
} from 'rxjs'
import { divergedError } from '../../../lib/comparison/judge.ts'
import { conflictWith } from '../../../lib/comparison/state.ts'
import type { Event } from '../../../lib/events.ts'
import type { State } from '../../../lib/state.ts'
import type { Notice } from '../../../lib/storage.ts'
import type { Step } from '../../../lib/turn.ts'

/** Emits a notice when this server or a peer begins to differ, and when that ends. */
export const differenceNotices = (scheduler: SchedulerLike): OperatorFunction<Step, Event> =>
  pipe(
    distinctUntilChanged((a, b) => a.state.comparison === b.state.comparison),
    map(({ state }) => ({ comparison: state.comparison, error: divergedError(state) })),
    pairwise(),
    concatMap(([before, now]) => [...aboutPeers(before, now), ...aboutItself(before, now)]),
    map((notice) => ({ type: 'notice', source: 'engine', ...notice, at: scheduler.now() })),
  )

type Seen = Pick<State, 'comparison'> & { readonly error: Error | undefined }
type Content = Omit<Notice, 'type' | 'source'>

function* aboutItself(before: Seen, { error }: Seen): Generator<Content> {
  if (error?.message === before.error?.message) return
  if (error !== undefined) yield { code: 'diverged', message: error.message, cause: error }
  else yield { code: 'equal-again', message: 'this server answers reads and commands again' }
}

function* aboutPeers(before: Seen, now: Seen): Generator<Content> {
  for (const [peer, known] of now.comparison.peers) {
    const index = conflictWith(known)?.index
    if (index === conflictWith(before.comparison.peers.get(peer))?.index) continue
    if (index === undefined) {
      yield { code: 'peer-equal', peer, message: `no difference from ${peer} is known any more` }
    } else {
      const message = `${peer} and this server differ at entry ${index}: the side without a majority refuses its callers until node.repair()`
      yield { code: 'peer-differs', peer, message }
    }
  }
}
