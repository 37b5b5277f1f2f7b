import {
  endWith,
  filter,
  firstValueFrom,
  ignoreElements,
  map,
  merge,
  mergeMap,
  ReplaySubject,
  share,
  take,
  takeUntil,
  tap,
  timer,
  type Observer,
} from 'rxjs'
import type { DurableMachine, NodeId } from 'rxraft'
import { claimDirectory, SharedDirectory } from 'rxraft/storage/file'
import { isDamage } from '../damage.ts'
import { WAIT_MS, type Directory } from '../directory.ts'
import type { Companion } from '../loop.ts'
import type { ReplicaNode } from '../node.ts'
import type { ReplicaOptions } from '../options.ts'
import { freeVoters, moversOf } from '../rules/places.ts'
import { parseSaved, type Saved } from '../rules/profile.ts'
import { leaderlessFor, type ReplicaEvent, type ReplicaState } from '../rules/state.ts'
import { isMember } from '../rules/view.ts'
import { QUORUM_MS } from '../rules/waiting.ts'
import { fileOptionsOf, startOrHeal, type AnyOptions } from '../start.ts'
import { checkSameHost } from './checks.ts'
import { addressesIn, loopbackNetwork } from './network.ts'
import { overdue, shortfalls } from './shortfalls.ts'
import { restartFor, SUPERVISOR, supervisorFor, type Supervisor } from './supervisor.ts'
import { takePlace, unlessLocked, type TakenPlace } from './takePlace.ts'

/** Starts a replica on a free place of the directory. Until it resolves, it can move to a place that a quorum needs more. */
export async function startOnSameHost<S, C, R, Q, A>(
  options: ReplicaOptions<S, C, R, Q, A>,
): Promise<ReplicaNode<C, R, Q, A, S>> {
  checkSameHost(options)
  const shared = new SharedDirectory(options.directory, parseSaved)
  const secret = await shared.open()
  const examination = { parseRecord: parseSaved, readsSnapshot: true, timeout: 0 }
  const claim = (path: string) => claimDirectory(path, fileOptionsOf(options), examination)
  const damaged: number[] = []
  let avoided: readonly number[] = []
  for (;;) {
    const place = await takePlace(shared, claim, options, avoided)
    avoided = []
    try {
      // Another process can take a place between two steps of its healing.
      const node = await startAt(place, options, shared, secret, claim).catch(unlessLocked)
      if (node !== undefined) return node
    } catch (error) {
      if (error !== place.directory.findings.damage && !isDamage(error)) throw error
      // The next start would take this place again, while the quorum that could heal it needs another one.
      damaged.push(place.number)
      if (freeVoters(await shared.places()).every((it) => damaged.includes(it))) throw error
      avoided = damaged
    }
  }
}

/** Resolves with `undefined` if the process has left the place for a better one. */
async function startAt<S, C, R, Q, A>(
  { number, directory, isFirst }: TakenPlace,
  given: ReplicaOptions<S, C, R, Q, A>,
  shared: SharedDirectory<Saved>,
  secret: string,
  claim: (path: string) => Promise<Directory>,
): Promise<ReplicaNode<C, R, Q, A, S> | undefined> {
  const path = shared.pathOf(number)
  const machine = Object(given.machine) as Partial<DurableMachine<C, R>>
  machine.keepIn?.(number === 1 ? undefined : path)
  const name = given.name ?? `replica-${number}`
  const options = { ...given, name, directory: path, bootstrap: isFirst ? 1 : (false as const) }
  const stays$ = new ReplaySubject<boolean>(1)
  const networkFor = (id: NodeId) => ({
    ...loopbackNetwork(options, id, secret, (port) =>
      addressesIn(shared, number, port, options.scheduler),
    ),
    companion: watchPlace(options, shared, number, stays$),
  })
  const node = await startOrHeal(options, networkFor, directory, () => claim(path))
  const ended$ = node.removed$.pipe(ignoreElements(), endWith(true))
  const stays = await firstValueFrom(merge(stays$, ended$)).catch(async (error: unknown) => {
    await node.stop()
    throw error
  })
  if (stays) return node
  await node.stop()
}

/** Tells `stays` once whether the start goes on at this place. After that, only a restart can move the process. */
const watchPlace =
  (
    options: AnyOptions & { readonly [SUPERVISOR]?: Supervisor },
    shared: SharedDirectory<Saved>,
    own: number,
    stays: Pick<Observer<boolean>, 'next'>,
  ): Companion =>
  (state$, replica, isLeaving) => {
    const { scheduler } = replica
    const supervisor = options[SUPERVISOR] ?? supervisorFor(options.handleSignals)
    const shortfall$ = shortfalls(state$, shared, scheduler).pipe(share())
    const leaving$ = state$.pipe(filter(({ leaving }) => leaving !== undefined))
    const started$ = merge(
      merge(state$.pipe(filter(isSettled)), leaving$, timer(WAIT_MS, scheduler)).pipe(
        map(() => true),
      ),
      // A start costs nothing to repeat, so it moves before a running process has to.
      shortfall$.pipe(
        filter((it) => moversOf(it).length > 0 && it!.standbys.includes(own)),
        map(() => false),
      ),
    )
    const restarts$ = started$.pipe(
      take(1),
      tap((it) => stays.next(it)),
      filter(Boolean),
      mergeMap(() => overdue(shortfall$, own, scheduler).pipe(takeUntil(leaving$))),
      take(1),
      mergeMap((shortfall) => restartFor(shortfall, replica, supervisor)),
    )
    const counted$ = shortfall$.pipe(
      map((shortfall): ReplicaEvent => ({ type: 'counted', shortfall })),
    )
    return merge(restarts$, counted$, supervisor.follow(isLeaving, replica))
  }

/** `pm2 reload` stops the old process once the new one listens, which must then be fit to take its vote. */
const isSettled = (state: ReplicaState): boolean =>
  state.view.leader === undefined
    ? leaderlessFor(state) >= QUORUM_MS
    : state.view.isCaughtUp && isMember(state.view, state.saved.id)
