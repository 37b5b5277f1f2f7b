// What the handler of a consumer, a job, a lock, a leader, a schedule or a stop does.
import { BehaviorSubject, firstValueFrom, noop, Subject, switchMap } from 'rxjs'
import { OWN_ERROR, type Cell } from '../cell.ts'
import { isCall, type Handler } from '../member.ts'
import { pass, sleep } from '../world/clock.ts'
import { callBack, handles, isSteady, isStream, once, type Habit, type Habits } from './habit.ts'

/** The time that `leave()` gives work by default, which a handler that awaits it uses up. */
const LEAVE_WORK_MS = 20_000

/** Shorter than the time that a stop leaves for work. */
const WORK_MS = 2_000

/** Gives the member a handler that acts at its first call. */
const handleFirst = (cell: Cell, handle: Handler): void =>
  void cell.watch(cell.open({ handle: once(handle) }))

/** A handler that only begins the stop keeps all its time. */
const workingOnAfter = (beginStop: (cell: Cell) => void): Habit => ({
  when: (it) => handles(it) && isSteady(it) && it.member.holdsStop && it.state.host !== 'client',
  workMs: WORK_MS,
  begin(cell) {
    let workEnded = Infinity
    handleFirst(cell, async (value) => {
      const signal =
        value instanceof AbortSignal ? value : (value as { signal?: AbortSignal }).signal
      beginStop(cell)
      await sleep(WORK_MS)
      if (signal?.aborted) cell.fault('the stop aborts the handler')
      workEnded = performance.now()
    })
    return async () => {
      await pass(WORK_MS, () => workEnded < Infinity)
      if (cell.world.stopBegan === undefined) return cell.fault('never calls its handler')
      if ((await cell.world.stopEnded) < workEnded) cell.fault('the stop ends before the handler')
    }
  },
})

export const handlers: Habits = {
  'handler throws': {
    when: handles,
    begin: (cell) =>
      handleFirst(cell, () => {
        throw OWN_ERROR
      }),
  },
  'handler awaits a call': {
    when: handles,
    begin: (cell) => handleFirst(cell, () => callBack(cell)),
  },
  'handler calls its member without waiting': {
    when: (it) => handles(it) && it.member.isExclusive && isCall(it.member),
    begin: (cell) => handleFirst(cell, () => sleep(5).then(() => void cell.watch(cell.open()))),
  },
  'handler begins the stop': {
    when: handles,
    begin: (cell) => handleFirst(cell, () => void cell.world.stop()),
  },
  'handler begins the stop and works on': workingOnAfter(({ world }) => void world.stop()),
  'handler begins the stop with catch and works on': workingOnAfter(
    ({ world }) => void world.stop().catch(noop),
  ),
  // Asks no column of the member, so a member that does not wait needs an exemption.
  'a stop while a handler runs': {
    when: (it) => handles(it) && isSteady(it) && it.state.host !== 'client',
    workMs: WORK_MS,
    begin(cell) {
      const { world } = cell
      const begun$ = new Subject<void>()
      let workEnded = Infinity
      void firstValueFrom(begun$).then(() => void world.stop())
      handleFirst(cell, async () => {
        begun$.next()
        await sleep(WORK_MS)
        workEnded = performance.now()
      })
      return async () => {
        await pass(WORK_MS, () => workEnded < Infinity)
        if (world.stopBegan === undefined) return cell.fault('never calls its handler')
        if ((await world.stopEnded) < workEnded) cell.fault('the stop ends before the handler')
      }
    },
  },
  'handler awaits the stop': {
    when: (it) => handles(it) && isSteady(it),
    workMs: LEAVE_WORK_MS,
    begin: (cell) => handleFirst(cell, () => cell.expect('the awaited stop', cell.world.stop())),
  },
  'resubscribe under a running handler': {
    when: (it) => handles(it) && isStream(it) && it.member.isSerial,
    begin(cell) {
      const again$ = new BehaviorSubject(0)
      const handle = once(async () => {
        await sleep(5)
        again$.next(1)
        again$.complete()
        await sleep(55)
      })
      const opened$ = cell.open({ handle })
      cell.watch(again$.pipe(switchMap(() => opened$)))
    },
  },
  'leadership returns under a running handler': {
    when: (it) => handles(it) && it.member.isSerial && it.state.name === 'node leader',
    begin(cell) {
      const { subject, peer } = cell.world.cluster
      async function thereAndBack(): Promise<void> {
        await subject.promises.transfer(peer.id)
        await sleep(15)
        await peer.promises.transfer(subject.id)
        await sleep(40)
      }
      handleFirst(cell, () => cell.expect('the transfer', thereAndBack()))
    },
  },
}
