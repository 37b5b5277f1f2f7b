import {
  concatMap,
  distinctUntilChanged,
  map,
  pairwise,
  pipe,
  startWith,
  type OperatorFunction,
  type SchedulerLike,
} from 'rxjs'
import { divergedError } from '../../lib/protocol/comparison/judge.ts'
import { conflictWith, NO_COMPARISON } from '../../lib/protocol/comparison/state/comparison.ts'
import { DatabaseBehind } from '../../lib/protocol/errors.ts'
import type { Event } from '../../lib/protocol/events.ts'
import type { State } from '../../lib/protocol/state.ts'
import type { Notice } from '../../lib/protocol/storage.ts'
import type { Step } from '../../lib/protocol/turn.ts'

/** Emits a notice when this server or a peer begins to differ, and when that ends. */
export const differenceNotices = (scheduler: SchedulerLike): OperatorFunction<Step, Event> =>
  pipe(
    distinctUntilChanged(
      (a, b) => a === b,
      ({ state }) => state.comparison,
    ),
    map(({ state }): Seen => ({
      comparison: state.comparison,
      error: divergedError(state),
      build: state.config.machine?.build,
    })),
    startWith<Seen>({ comparison: NO_COMPARISON }),
    pairwise(),
    concatMap(([before, now]) =>
      [aboutBuilds, aboutLoss, aboutPeers, aboutItself].flatMap((about) => [...about(before, now)]),
    ),
    map((notice) => ({ type: 'notice', source: 'engine', ...notice, at: scheduler.now() })),
  )

type Seen = Pick<State, 'comparison'> & {
  readonly error?: Error | undefined
  readonly build?: string | undefined
}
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
      const message = `${peer} and this server differ at entry ${index}: the side without a majority refuses its callers, but may be the right one. Choose the right state, as in docs/operate/troubleshooting.md#states-that-differ`
      yield { code: 'peer-differs', peer, message }
    }
  }
}

function* aboutBuilds(before: Seen, now: Seen): Generator<Content> {
  for (const [peer, { report }] of now.comparison.peers) {
    const build = report?.machine?.build
    if (build === undefined || now.build === undefined || build === now.build) continue
    if (build === before.comparison.peers.get(peer)?.report?.machine?.build) continue
    const message = `${peer} runs ${JSON.stringify(build)}, and this server ${JSON.stringify(now.build)}. Commands can have different results: give all servers the same build`
    yield { code: 'build-differs', peer, message }
  }
}

function* aboutLoss(before: Seen, now: Seen): Generator<Content> {
  const [was, is] = [before, now].map(({ comparison }) => comparison.repair?.loss)
  if ((is ? now : before).comparison.replay.start?.isCopying === true) {
    const message =
      'the log does not give this new server the state that the cluster has from earlier code or from another `initial`, so it copies that state'
    if (is && !was) yield { code: 'state-copied', message }
  } else if (is && !was) {
    const { damage } = now.comparison.audit.saved
    const reason = damage
      ? `the database is damaged (${damage.reason})`
      : is.error instanceof DatabaseBehind
        ? 'the database is lost, or older than the log'
        : 'the log has a migration that this code lacks'
    yield {
      code: 'database-lost',
      message: `${reason}: this server fetches the database of another one`,
    }
  } else if (was && !is && now.comparison.audit.finding === before.comparison.audit.finding) {
    yield {
      code: 'database-fetched',
      message: 'this server has the database of another one, and continues',
    }
  }
}
