// Operators and forms of the language that subscribe, unsubscribe and subscribe again.
import {
  defer,
  firstValueFrom,
  from,
  merge,
  of,
  repeat,
  ReplaySubject,
  share,
  shareReplay,
  switchMap,
  take,
  takeUntil,
  timer,
  type MonoTypeOperatorFunction,
} from 'rxjs'
import { isMethod } from '../member.ts'
import { checkCurrent, checkEmits } from '../oracle.ts'
import { emits, isSteady, isStream, type Habit, type Habits } from './habit.ts'

const sharing = (operator: MonoTypeOperatorFunction<unknown>): Habit => ({
  when: (it) => isStream(it) && (isSteady(it) || it.state.outlook === 'fails' || !!it.state.later),
  begin(cell) {
    const shared$ = cell.open().pipe(operator)
    cell.watch(shared$.pipe(take(1)))
    const seen = cell.watch(shared$)
    return () => checkCurrent(cell, seen)
  },
})

export const operators: Habits = {
  destructured: {
    when: ({ member, state }) => isMethod(member) && /(leader|stopped)$/.test(state.name),
    begin(cell, plain) {
      const seen = cell.watch(cell.open({ isDestructured: true }))
      return () => seen.end !== plain.end && cell.fault('needs its this')
    },
  },
  'take(1)': {
    when: emits,
    begin(cell) {
      const seen = cell.watch(cell.open().pipe(take(1)))
      return () => checkEmits(cell, seen)
    },
  },
  'repeat(3)': {
    when: (it) => it.member.kind === 'call' && it.plain.end === 'complete' && isSteady(it),
    begin: (cell) => void cell.watch(cell.open().pipe(repeat(3))),
  },
  'firstValueFrom twice': {
    when: isStream,
    begin(cell) {
      const over$ = new ReplaySubject<void>(1)
      const opened$ = defer(() => cell.open()).pipe(takeUntil(over$))
      const first = () => firstValueFrom(opened$, { defaultValue: undefined })
      cell.watch(from(first().then(first)))
      return () => over$.next()
    },
  },
  switchMap: {
    when: isStream,
    begin(cell) {
      const seen = cell.watch(
        merge(of(0, 1), timer(1), timer(4)).pipe(switchMap(() => cell.open())),
      )
      return () => checkCurrent(cell, seen)
    },
  },
  share: sharing(share()),
  shareReplay: sharing(shareReplay({ bufferSize: 1, refCount: true })),
  'for await with break': {
    when: ({ member }) => member.isIterable,
    begin(cell) {
      async function first(): Promise<unknown> {
        for await (const value of cell.call() as AsyncIterable<unknown>) return value
        return undefined
      }
      cell.watch(from(first().then(first)))
    },
  },
}
