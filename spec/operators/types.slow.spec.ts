// `npm run typecheck` checks this file. Its functions never run.

import { map, of, pipe, type Observable, type OperatorFunction } from 'rxjs'
import type { CommandOf, NodeOf, PartOf } from 'rxraft'
import type { ClientOf, connect } from 'rxraft/client'
import { commitsFrom, leaderChanges, propose, proposeWhenDue, query } from 'rxraft/operators'
import { whileLeader, type InputOperator, type ValueOutcome } from 'rxraft/operators'
import type { ThreadOf } from 'rxraft/thread'
import { expect, expectTypeOf, it } from 'vitest'
import type { bank } from '../node/define/bank.ts'
import type { account } from '../node/streams/support.ts'

type Bank = typeof bank
type Command = CommandOf<Bank>
type Result = number | 'booked'

declare const node: NodeOf<Bank>
declare const part: PartOf<Bank>
declare const handle: ThreadOf<Bank>
declare const client: ClientOf<Bank>
declare const plain: NodeOf<typeof account>
declare const plainPart: PartOf<typeof account>
declare const plainClient: ReturnType<
  typeof connect<number, number, number, 'digits', { digits: number }>
>

const compiles = (name: string, check: () => unknown): void =>
  it(name, () => expect(check).toBeTypeOf('function'))
const emits = <T>(source$: Observable<T>) => expectTypeOf(source$ as T)

const deposit = { type: 'deposit', to: 'ada', cents: 1 } as const
const refund = { type: 'refund', to: 'ada', euros: '1' } as const
const balance = { type: 'balance', name: 'ada' } as const

compiles('a result has the type of its command or query', () => {
  emits(of(deposit).pipe(propose(node))).toEqualTypeOf<'booked'>()
  emits(of(deposit).pipe(propose(part, { forward: true }))).toEqualTypeOf<'booked'>()
  emits(of(refund).pipe(propose(handle))).toEqualTypeOf<number>()
  emits(propose(client)([refund])).toEqualTypeOf<number>()
  emits(of(deposit, refund).pipe(propose(node))).toEqualTypeOf<Result>()
  emits(
    of(1).pipe(
      map(() => refund),
      propose(node),
      map((cents) => cents + 1),
    ),
  ).toEqualTypeOf<number>()
  emits(of(balance).pipe(query(part))).toEqualTypeOf<number>()
  emits(of(balance).pipe(query(handle))).toEqualTypeOf<number>()
  emits(query(client)([{ type: 'names' }])).toEqualTypeOf<string[]>()
  // @ts-expect-error: a query is no command
  void of(balance).pipe(propose(node))
  // @ts-expect-error: a command is no query
  void of(deposit).pipe(query(client))
})

compiles('an outcome has the types of its value and its result', () => {
  emits(of(deposit).pipe(propose(node, { outcomes: true }))).toEqualTypeOf<
    ValueOutcome<typeof deposit, 'booked'>
  >()
  emits(of(balance).pipe(query(client, { outcomes: true }))).toEqualTypeOf<
    ValueOutcome<typeof balance, number>
  >()
  emits(of(1).pipe(propose(plain, { outcomes: true }))).toEqualTypeOf<
    ValueOutcome<number, number>
  >()
})

compiles('the error of an outcome has a code, and a fake needs none', () => [
  of(deposit).pipe(
    propose(node, { outcomes: true }),
    map((it) => !it.ok && it.error.code === 'no-space'),
  ),
  { value: 1, ok: false, error: new Error(), outcome: 'none' } satisfies ValueOutcome<1, never>,
])

compiles('a plain machine has one type of result', () => {
  expectTypeOf(propose(plain)).toEqualTypeOf<InputOperator<number, number>>()
  expectTypeOf(propose(plainPart)).toEqualTypeOf<InputOperator<number, number>>()
  expectTypeOf(propose(plainClient)).toEqualTypeOf<InputOperator<number, number>>()
  emits(query(plainPart)(['digits'])).toEqualTypeOf<{ digits: number }>()
  emits(query(plainClient)(['digits'])).toEqualTypeOf<{ digits: number }>()
})

compiles('programs with the union of all results still compile', () => [
  propose(node) satisfies OperatorFunction<Command, Result>,
  propose(node) satisfies InputOperator<Command, Result>,
  propose<Command, Result>(node),
  of(deposit).pipe(pipe(propose(node), map(String))),
  <T extends Command>(command$: Observable<T>): Observable<Result> => command$.pipe(propose(node)),
  (write = propose(node)) =>
    of(1).pipe(
      map((cents) => ({ type: 'deposit', to: 'ada', cents })),
      write,
    ),
])

compiles('proposeWhenDue checks its command and its times', () => {
  const time$ = of(1, undefined, null)
  emits(
    time$.pipe(proposeWhenDue(node, { type: 'deposit', to: 'a', cents: 1 })),
  ).toEqualTypeOf<'booked'>()
  emits(time$.pipe(proposeWhenDue(part, refund))).toEqualTypeOf<number>()
  emits(time$.pipe(proposeWhenDue(handle, refund))).toEqualTypeOf<number>()
  emits(time$.pipe(proposeWhenDue(plain, 1))).toEqualTypeOf<number>()
  // @ts-expect-error: `cents` is missing
  proposeWhenDue(node, { type: 'deposit', to: 'a' })
  // @ts-expect-error: the commands are numbers
  proposeWhenDue(plain, '1')
  // @ts-expect-error: a time is a number
  void of(new Date()).pipe(proposeWhenDue(node, refund))
})

compiles('the operators for servers take a part, and no client', () => {
  emits(whileLeader(part, () => of(1))).toEqualTypeOf<number>()
  expectTypeOf(commitsFrom(part, 1)).toEqualTypeOf(commitsFrom(node, 1))
  emits(commitsFrom(plainPart, 1)).toHaveProperty('command').toEqualTypeOf<number>()
  void leaderChanges(part)
  // @ts-expect-error: a client never leads
  void whileLeader(client, () => of(1))
  // @ts-expect-error: a client never leads
  proposeWhenDue(client, refund)
})
