// What coordination reads from its surroundings.

import { asyncScheduler, VirtualTimeScheduler, type SchedulerLike } from 'rxjs'

/** Milliseconds since 1970; in virtual time, since its beginning. */
export const wallClock = (scheduler: SchedulerLike): number =>
  Math.max(
    0,
    Math.floor((scheduler instanceof VirtualTimeScheduler ? scheduler : asyncScheduler).now()),
  )

export const randomName = (): string =>
  crypto.getRandomValues(new Uint32Array(4)).reduce((name, n) => name + n.toString(36), '')

/** `undefined` in a browser. */
export const runtime = globalThis.process as NodeJS.Process | undefined
