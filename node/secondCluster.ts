import {
  catchError,
  concat,
  concatMap,
  EMPTY,
  filter,
  ignoreElements,
  map,
  merge,
  scan,
  startWith,
  switchMap,
  take,
  takeUntil,
  takeWhile,
  throwError,
  timer,
  type MonoTypeOperatorFunction,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import { hasBatch } from '../lib/protocol/log.ts'
import { isNote, readNote, sendNote } from '../lib/protocol/additions/notes/notes.ts'
import { SecondCluster, UnknownMembers } from '../lib/protocol/errors.ts'
import type { Event } from '../lib/protocol/events.ts'
import { serversOf } from '../lib/protocol/members.ts'
import type { Envelope } from '../lib/protocol/messages.ts'
import { initialState, type State } from '../lib/protocol/state.ts'
import { finish, startTurn, update, type Step } from '../lib/protocol/turn.ts'
import type { Millis, NodeId } from '../lib/protocol/types.ts'
import { deliver } from '../operators/engine/effects/deliver.ts'
import type { Effect } from '../operators/engine/engine.ts'
import type { EngineSettings } from '../lib/options/settings.ts'

// An operator who grows a cluster by editing `members` starts enough empty servers to bootstrap a second one. They cannot
// tell that from a first start. So the server with the data warns them, and they stop.

/** A datagram that no tool sends. */
const WARNING = new TextEncoder().encode('rxraft: this server has a cluster')

const WARN_MS: Millis = 5_000
const REPEAT_MS: Millis = 100

/** Applications write as soon as they can, so a cluster this young stops even if it has commands. */
const YOUNG_MS: Millis = 60_000

const repeated = (scheduler: SchedulerLike): Observable<unknown> =>
  timer(0, REPEAT_MS, scheduler).pipe(take(WARN_MS / REPEAT_MS))

/** Delays `UnknownMembers` by 5 s, and warns those members meanwhile. The storage is closed by then. */
export function warnBeforeStop(settings: EngineSettings): MonoTypeOperatorFunction<Step> {
  const { protocol, transport, scheduler } = settings
  return catchError((error: unknown) => {
    if (!(error instanceof UnknownMembers)) throw error
    const identityOnDisk = { id: error.cluster, isConfirmed: true }
    const turn = error.unknown.reduce(
      (before, id) => sendNote(before, id, { type: 'datagram', bytes: WARNING }),
      update(startTurn(initialState(protocol)), { cluster: { identityOnDisk } }),
    )
    const warned$ = repeated(scheduler).pipe(
      map(() => finish(turn, [])),
      deliver(transport, scheduler),
      ignoreElements(),
      catchError(() => EMPTY),
      takeUntil(timer(WARN_MS, scheduler)),
    )
    return concat(
      warned$,
      throwError(() => error),
    )
  })
}

/** Errors with `SecondCluster` after a warning. Sends warnings itself if a directory of version 0.1 lets it start. */
export const secondCluster =
  (scheduler: SchedulerLike): Effect =>
  (steps) =>
    steps.about('notable').pipe(
      filter(({ state }) => state.disk.isLoaded),
      take(1),
      // `switchMap` keeps its value, and this step has the whole log.
      map(({ state }) => ({
        unknown: unknownToEarlierLog(state),
        isNew: state.log.lastIndex === 0,
      })),
      switchMap(({ unknown, isNew }) => {
        const warn = (to: NodeId): Event => ({
          type: 'datagramWanted',
          to,
          bytes: WARNING,
          at: scheduler.now(),
        })
        const youngUntil = isNew ? scheduler.now() + YOUNG_MS : -Infinity
        return merge(
          unknown.length === 0
            ? EMPTY
            : repeated(scheduler).pipe(concatMap(() => unknown.map(warn))),
          steps.about('notes').pipe(
            filter(({ events }) => events.some(hasWarning)),
            take(1),
            switchMap((warned) => steps.about('all').pipe(startWith(warned))),
            takeWhile(({ state }) => scheduler.now() < youngUntil || !hasCommands(state)),
            scan(heed, undefined),
            ignoreElements(),
          ),
        )
      }),
    )

/** The servers of the option `members` that a log without an identity lacks, if they are a majority. */
function unknownToEarlierLog({ config, members, cluster }: State): readonly NodeId[] {
  if (cluster.identity.isConfirmed || cluster.namingIndex === 1) return []
  const named = serversOf(config.members)
  const unknown = named.filter((id) => !serversOf(members).includes(id))
  return 2 * unknown.length > named.length ? unknown : []
}

const hasCommands = ({ log }: State): boolean =>
  log.base.index > 0 || hasBatch(log, ({ kind }) => kind !== 'noop' && kind !== 'members')

/** Returns the warning that still holds. Throws once this server has begun a cluster that counts on its sender. */
function heed(before: Envelope | undefined, { events, state }: Step): Envelope | undefined {
  let warning = before
  for (const event of events) {
    if (event.type !== 'received') continue
    const { from, identity } = event.envelope
    if (isWarning(event.envelope)) warning = event.envelope
    // The operator has given the sender another directory.
    else if (from === warning?.from && identity?.id !== warning.identity?.id) warning = undefined
  }
  if (warning === undefined) return undefined
  const { config, cluster } = state
  const initial = serversOf(cluster.initialMembers)
  const isOther = ![undefined, warning.identity?.id].includes(cluster.identity.id)
  if (isOther && initial.includes(config.id) && initial.includes(warning.from))
    throw new SecondCluster(config.id, warning.from)
  return warning
}

const hasWarning = (event: Event): boolean => event.type === 'received' && isWarning(event.envelope)

function isWarning({ message }: Envelope): boolean {
  const note = isNote(message) ? readNote(message) : undefined
  return (
    note?.type === 'datagram' &&
    note.bytes.length === WARNING.length &&
    note.bytes.every((byte, i) => byte === WARNING[i])
  )
}
