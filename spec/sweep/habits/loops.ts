// No loop of attempts overflows the stack or starves the event loop.
import {
  defer,
  firstValueFrom,
  lastValueFrom,
  noop,
  repeat,
  retry,
  takeWhile,
  type MonoTypeOperatorFunction,
  type Observable,
} from 'rxjs'
import { codeOf, type Cell } from '../cell.ts'
import { isCall, isMethod } from '../member.ts'
import { currentTurn, pass } from '../world/clock.ts'
import { errors, isStream, type Habits } from './habit.ts'

/** The product allows about 220 attempts in one turn of the event loop. */
const ENDLESS = 250

/** A loop that has let the event loop turn this often will go on doing so. */
const ENOUGH_TURNS = 3

/** So will one that has let this many milliseconds pass. */
const ENOUGH_MS = 1_000

const BURST = 400

/** Returns a function that says whether a loop may make another attempt. It reports a fault in place of the crash. */
function fuse(cell: Cell): () => boolean {
  let [turn, turns, attempts] = [currentTurn(), 0, 0]
  let hasUnwound = false
  const deadline = performance.now() + ENOUGH_MS
  return () => {
    if (turn !== currentTurn()) [turn, turns, attempts] = [currentTurn(), turns + 1, 0]
    if (++attempts === ENDLESS - 10) {
      hasUnwound = false
      queueMicrotask(() => (hasUnwound = true))
    }
    if (attempts < ENDLESS) return turns < ENOUGH_TURNS && performance.now() < deadline
    cell.fault(hasUnwound ? 'starves the event loop' : 'overflows the stack or freezes')
    return false
  }
}

function loop(
  cell: Cell,
  source: Observable<unknown>,
  again: MonoTypeOperatorFunction<unknown>,
): void {
  const mayGoOn = fuse(cell)
  const blown = Symbol()
  const attempt$ = defer(() => (mayGoOn() ? source : [blown]))
  cell.watch(
    attempt$.pipe(
      again,
      takeWhile((value) => value !== blown),
    ),
  )
}

/** Adds no turn of its own: `lastValueFrom` only passes on how the promise of the member settles. */
async function awaitForEver(cell: Cell): Promise<void> {
  for (const mayGoOn = fuse(cell); mayGoOn();)
    await lastValueFrom(cell.open(), { defaultValue: 0 }).catch(noop)
}

export const loops: Habits = {
  'retry()': { when: errors, begin: (cell) => loop(cell, cell.open(), retry()) },
  'retry({ delay })': {
    when: errors,
    begin: (cell) => loop(cell, cell.open(), retry({ delay: 20 })),
  },
  'defer and retry()': {
    when: (it) => errors(it) && isMethod(it.member),
    begin: (cell) =>
      loop(
        cell,
        defer(() => cell.open()),
        retry(),
      ),
  },
  'repeat()': {
    when: (it) => isStream(it) && it.plain.end === 'complete',
    begin: (cell) => loop(cell, cell.open(), repeat()),
  },
  'defer and repeat()': {
    when: (it) => isStream(it) && it.plain.end === 'complete' && isMethod(it.member),
    begin: (cell) =>
      loop(
        cell,
        defer(() => cell.open()),
        repeat(),
      ),
  },
  'await in an endless loop': {
    when: ({ member, plain }) =>
      isCall(member) && member.kind !== 'local' && plain.end !== undefined,
    begin: (cell) => void cell.watch(defer(() => awaitForEver(cell))),
  },
  'wait for drain$ after a refusal': {
    when: ({ state, plain }) => state.host === 'node' && codeOf(plain.error) === 'overloaded',
    begin(cell) {
      let [refused, drained] = [0, 0]
      const { drain$ } = cell.world.node
      const onError = (error: unknown): void => {
        if (codeOf(error) !== 'overloaded') return
        refused++
        firstValueFrom(drain$).then(() => drained++, noop)
      }
      for (let count = 0; count < BURST; count++) cell.open().subscribe({ error: onError })
      return async () => {
        await pass(2_000)
        if (refused === 0) cell.fault('accepts a burst beyond its limit')
        if (drained < refused)
          cell.fault('drain$ never comes', `to ${refused - drained} of ${refused} callers`)
      }
    },
  },
}
