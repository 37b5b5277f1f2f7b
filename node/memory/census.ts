import {
  catchError,
  connect,
  EMPTY,
  exhaustMap,
  filter,
  identity,
  ignoreElements,
  interval,
  map,
  merge,
  startWith,
  takeWhile,
  tap,
} from 'rxjs'
import type { MonoTypeOperatorFunction, SchedulerLike } from 'rxjs'
import type { Index } from '../../lib/protocol/types.ts'
import { declaredBytes } from '../../lib/support/declaredBytes.ts'
import { count } from './count.ts'
import type { Sizes } from './gauge.ts'
import type { HeldStates } from './heldStates.ts'
import { MOSTLY } from './mark.ts'
import type { Reading } from './memoryWatch.ts'

/** What a state takes. */
export interface Census {
  /** The objects that a snapshot encodes in one piece. Tables, and machines with `snapshot`, have small pieces. */
  readonly objects: number
  /** The bytes of those objects. */
  readonly objectBytes: number
  /** Counted only near the limit, and only as far as it shows whose memory this is. */
  readonly bytes: number | undefined
}

/** A census, and the moment at which it began. */
export type Dated = Census & Pick<Reading, 'heap' | 'applied'>

interface Counted {
  readonly machine: object
  readonly state: () => unknown
  /** `undefined` during a restore, which must be able to drop the old state. */
  readonly applied: () => Index | undefined
  readonly held?: Pick<HeldStates, 'during'> | undefined
}

/** Below this share of the memory, every state has room for its snapshot. */
const SAFE_SHARE = 1 / 3
/** From this share on, a census at each doubling shows early what kind of state grows. */
const FIRST_SHARE = 1 / 16
/** A census holds until the memory has changed by this share. */
const STEP = 1 / 100
const SLICE_MS = 5
/** The next census waits for so many times the work of the last. */
const REST = 20

/**
 * A snapshot lists each object of a piece twice. V8 frees the garbage of those lists before its heap is full, but not
 * before the container is: see docs/internals/snapshots.md.
 */
const OBJECT_BYTES: Sizes = { heap: 100, container: 144 }
/** A shorter log frees too little to end the refusals. */
const LEAST_LOG = 1 / 32

/** The memory that a snapshot needs beside the state. */
export const reserveOf = (census: Pick<Census, 'objects'> | undefined, of: keyof Sizes): number =>
  OBJECT_BYTES[of] * (census?.objects ?? 0)

/**
 * Estimates by which factor the objects of a census have grown since: 0 is no growth, and 1 is twice as many.
 * An import can add objects during a count, so all that the heap has gained may be more of them. The factor has a cap,
 * or the growth of a table would be blamed on a few objects beside it. The cap is safe because making an object takes
 * at least as long as counting it, and the next census begins after `REST` times the work of this one.
 */
export function growthSince(census: Dated, heap: number, applied?: Index): number {
  if (census.objects === 0 || census.applied === applied) return 0
  return Math.min(2 * REST, Math.max(0, heap - census.heap) / census.objectBytes)
}

/** A log that takes more of the container than is left should give way to a snapshot. */
export const logLimit = ({ kind, isHigh, size, room }: Reading): number | undefined =>
  kind === 'container' && isHigh ? Math.max(LEAST_LOG * size, room) : undefined

/** Counts the state in slices, whenever that could change a decision. A small heap or an idle server needs none. */
export function takeCensus(
  of: Counted,
  scheduler: SchedulerLike,
  keep: (census: Dated) => void,
): MonoTypeOperatorFunction<Reading> {
  let last = { used: 0, applied: -1, isNear: false, dueAt: 0 }
  const isNear = ({ isHigh, room }: Reading): boolean => isHigh || room <= 0
  const isDue = (reading: Reading): boolean => {
    if (of.applied() === undefined) return false
    if (reading.uncounted > Math.max(STEP * reading.size, reading.room)) return true
    if (isNear(reading) && !last.isNear) return scheduler.now() >= last.dueAt
    const { used, reserve, size } = reading
    const isSafe = !isNear(reading) && used + reserve < SAFE_SHARE * size
    const hasChanged = isSafe
      ? used >= Math.max(FIRST_SHARE * size, 2 * last.used)
      : Math.abs(used - last.used) >= STEP * size
    return hasChanged && of.applied() !== last.applied && scheduler.now() >= last.dueAt
  }
  const inSlices = (reading: Reading) => {
    const [{ used, size, heap }, applied] = [reading, of.applied()!]
    const steps = census(of.machine, of.state(), size, isNear(reading))
    let work = 0
    const slice = () => {
      const start = scheduler.now()
      let step = steps.next()
      while (step.done !== true && scheduler.now() < start + SLICE_MS) step = steps.next()
      work += scheduler.now() - start
      last = { used, applied, isNear: isNear(reading), dueAt: start + REST * work }
      return step.value
    }
    return interval(SLICE_MS, scheduler).pipe(
      startWith(0),
      map(() => of.applied()),
      takeWhile((index) => index !== undefined),
      map(slice),
      takeWhile((result) => result === undefined, true),
      filter((result) => result !== undefined),
      tap((result) => keep({ ...result, heap, applied })),
      // A proxy in the state has thrown.
      catchError(() => EMPTY),
      of.held?.during() ?? identity,
    )
  }
  return connect((reading$) =>
    merge(reading$.pipe(filter(isDue), exhaustMap(inSlices), ignoreElements()), reading$),
  )
}

export function* census(
  machine: object,
  state: unknown,
  size: number,
  isNear: boolean,
): Generator<void, Census> {
  const whole = yield* count(wholeStates(machine, state), 2 * size, false)
  const counted = { objects: whole.objects, objectBytes: whole.bytes }
  if (!isNear) return { ...counted, bytes: undefined }
  const declared = declaredBytes(machine, state)
  if (declared === undefined && mayHideData(machine, state))
    return { ...counted, bytes: MOSTLY * size }
  const bytes = declared ?? (yield* count(state, MOSTLY * size, true)).bytes
  return { ...counted, bytes }
}

interface Whole {
  readonly parts?: Readonly<Record<string, object>>
  readonly snapshot?: unknown
}

function wholeStates({ parts, snapshot }: Whole, state: unknown): unknown[] {
  if (parts === undefined || state === undefined) return snapshot ? [] : [state]
  const states = state as Readonly<Record<string, unknown>>
  return Object.keys(parts).flatMap((name) => wholeStates(parts[name]!, states[name]))
}

/** A machine has `snapshot` for a class, whose private fields no count can see. So its memory counts as the cluster's. */
function mayHideData({ parts, snapshot }: Whole, state: unknown): boolean {
  if (typeof state !== 'object' || state === null) return false
  if (parts === undefined)
    return snapshot !== undefined && declaredBytes(state, state) === undefined
  const states = state as Readonly<Record<string, unknown>>
  return Object.keys(parts).some((name) => mayHideData(parts[name]!, states[name]))
}
