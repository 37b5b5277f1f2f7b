// What coordination reads from its surroundings.

import { asyncScheduler } from 'rxjs'
import { timeIn } from 'rxraft/internal'

/** A node, or a link to the cluster. */
export type Timed = Parameters<typeof timeIn>[0]

/** Whether a test moves the time. */
export const isVirtual = (owner: Timed): boolean => timeIn(owner) === 'virtual'

/** Milliseconds since 1970; in virtual time, since its beginning. */
export const wallClock = (owner: Timed): number =>
  Math.max(0, Math.floor((isVirtual(owner) ? owner.scheduler : asyncScheduler).now()))

export const randomName = (): string =>
  crypto.getRandomValues(new Uint32Array(4)).reduce((name, n) => name + n.toString(36), '')

/** Runs a function after all pending promises. Fake timers that a test installs later do not stop it. `undefined` in a browser. */
export const afterPromises = globalThis.setImmediate as ((work: () => void) => unknown) | undefined

/** `undefined` in a browser. */
export const runtime = globalThis.process as NodeJS.Process | undefined
