// What coordination reads from its surroundings.

import { asyncScheduler, VirtualTimeScheduler, type SchedulerLike } from 'rxjs'

/** Whether a test moves the time: with a scheduler of RxJS, or the `VirtualClock` of `rxraft/testing`. */
export const isVirtual = (scheduler: SchedulerLike): boolean =>
  scheduler instanceof VirtualTimeScheduler || 'isVirtual' in scheduler

/** Milliseconds since 1970; in virtual time, since its beginning. */
export const wallClock = (scheduler: SchedulerLike): number =>
  Math.max(0, Math.floor((isVirtual(scheduler) ? scheduler : asyncScheduler).now()))

export const randomName = (): string =>
  crypto.getRandomValues(new Uint32Array(4)).reduce((name, n) => name + n.toString(36), '')

/** Runs a function after all pending promises. Fake timers that a test installs later do not stop it. `undefined` in a browser. */
export const afterPromises = globalThis.setImmediate as ((work: () => void) => unknown) | undefined

/** `undefined` in a browser. */
export const runtime = globalThis.process as NodeJS.Process | undefined
