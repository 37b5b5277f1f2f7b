import { pool, type Caller, type Done } from './calls.ts'
import { SharedSlots } from './sharedSlots.ts'

/** Deno takes no memory that may grow, so it writes through the page cache. */
export const canAlign = (): boolean => globalThis.process?.versions.deno === undefined

const memories: Uint8Array[] = []
const slots = /* @__PURE__ */ new SharedSlots((slot) => memories.push(slot))

/** Node's thread pool for files that may be open for direct writes: their bytes pass through slots, as in a thread. */
export const alignedPool: Caller = {
  call(name, args, done, followUp) {
    if (!canAlign()) return pool.call(name, args, done, followUp)
    const [shared, finish] = slots.share(name, args, done as Done<unknown>)
    const aligned = shared === args ? args : shared.with(1, memories[shared[1] as number])
    pool.call(name, aligned, finish, followUp)
  },
}
