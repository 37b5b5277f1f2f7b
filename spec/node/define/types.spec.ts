// `npm run typecheck` checks this file. Its functions never run.

import { of, type Observable } from 'rxjs'
import { combine, defineMachine, defineUpgrade, partsOf, raft, raft$ } from 'rxraft'
import type { CommandOf, Machine, NodeOf, NodePart, QueryOf, RaftNode } from 'rxraft'
import { admin } from 'rxraft/admin'
import { connect, type Client, type ClientOf } from 'rxraft/client'
import { serveClients } from 'rxraft/client/server'
import { coordinate, coordination } from 'rxraft/coordination'
import { sqlite, type SqlRow } from 'rxraft/machine/sqlite'
import { metrics } from 'rxraft/metrics'
import { commitsFrom, hasType, ofType, propose, query, whileLeader } from 'rxraft/operators'
import { replica, type ReplicaNode, type ReplicaOf } from 'rxraft/replica'
import { memory } from 'rxraft/storage/memory'
import { cluster, machineLaws, type Cluster } from 'rxraft/testing'
import { expect, expectTypeOf, it } from 'vitest'
import { bank, firstBank, mapBank, Refund, type Accounts } from './bank.ts'

const compiles = (name: string, check: () => unknown): void =>
  it(name, () => expect(check).toBeTypeOf('function'))

const deposit = { type: 'deposit', to: 'ada', cents: 1 } as const
const refund = { type: 'refund', to: 'ada', euros: '1' } as const
const balance = { type: 'balance', name: 'ada' } as const
const counter = { initial: 0, apply: (sum: number, by: number) => [sum + by, String(sum)] as const }
const valueOf = <T>(source$: Observable<T>) => source$ as T

compiles('each call of a node has the types of its command or query', async () => {
  const node = raft({ id: 'a', machine: bank, storage: memory() })
  expectTypeOf(node.apply({ type: 'deposit', to: 'a', cents: 1 })).toEqualTypeOf<
    Promise<'booked'>
  >()
  expectTypeOf(node.apply(refund)).toEqualTypeOf<Promise<number>>()
  expectTypeOf(node.read({ type: 'balance', name: 'a' })).toEqualTypeOf<Promise<number>>()
  expectTypeOf(node.query({ type: 'names' })).toEqualTypeOf<Observable<string[]>>()
  expectTypeOf(node.liveQuery(balance, (a, b) => a - b < 1)).toEqualTypeOf<Observable<number>>()
  expectTypeOf((await node.promises.propose(deposit)).result).toEqualTypeOf<'booked'>()
  expectTypeOf(node.state$).toEqualTypeOf<Observable<Accounts>>()
  const step = valueOf(node.propose(refund))
  if (step.type === 'applied') expectTypeOf(step.result).toEqualTypeOf<number>()
  node.submit(deposit, { applied: (it) => expectTypeOf(it).toEqualTypeOf<'booked'>(), failed() {} })
  const any = <T extends CommandOf<typeof bank>>(command: T) => node.apply(command)
  expectTypeOf(any(deposit)).toEqualTypeOf<Promise<'booked'>>()

  // @ts-expect-error: there is no such type
  await node.apply({ type: 'depsit', to: 'a', cents: 1 })
  // @ts-expect-error: `cents` is missing
  await node.apply({ type: 'deposit', to: 'a' })
  // @ts-expect-error: `note` is no field
  await node.apply({ type: 'deposit', to: 'a', cents: 1, note: '' })
  // @ts-expect-error: callers give the input of a schema
  await node.apply({ type: 'refund', to: 'a', cents: 1 })
})

compiles('commits have the output of a schema, and narrow by their type', () => {
  const node = raft({ id: 'a', machine: bank, storage: memory() })
  const commit = valueOf(node.commits$.pipe(ofType('refund')))
  expectTypeOf(commit.command.cents).toEqualTypeOf<number>()
  expectTypeOf(commit.command.type).toEqualTypeOf<'refund'>()
  expectTypeOf(commit.result).toEqualTypeOf<number>()
  const both = valueOf(node.commits$.pipe(ofType('refund', 'deposit')))
  expectTypeOf(both.result).toEqualTypeOf<number | 'booked'>()
  // @ts-expect-error: there is no such type
  void node.commits$.pipe(ofType('depsit'))

  const event = valueOf(node.follow({ query: balance }).pipe(ofType('deposit')))
  if (event.type === 'reset') expectTypeOf(event.state).toEqualTypeOf<number>()
  else expectTypeOf(event.command.type).toEqualTypeOf<'deposit'>()
  void node.consume(
    'mails',
    (it) => hasType(it, 'deposit') && expectTypeOf(it.result).toEqualTypeOf<'booked'>(),
    { after: 0, results: true },
  )
  void node.consume(
    'mails',
    (it) => {
      if (hasType(it, 'refund')) expectTypeOf(it.command.type).toEqualTypeOf<'refund'>()
      else expectTypeOf(it.index).toEqualTypeOf<number>()
    },
    { after: 0 },
  )
})

compiles('handlers get their parameters, and must return the state', () => {
  defineMachine({
    initial: 0,
    clock: true,
    commands: {
      time: (sum, _, { now }) => [sum, expectTypeOf(now).toEqualTypeOf<number>()],
      refund: {
        schema: Refund,
        apply: (sum, { cents }) => [sum, expectTypeOf(cents).toEqualTypeOf<number>()],
      },
    },
  })
  defineMachine({
    initial: 0,
    commands: {
      time: (sum, _, { now }) => [sum, expectTypeOf(now).toEqualTypeOf<number | undefined>()],
    },
  })
  // @ts-expect-error: the state is a number
  defineMachine({ initial: 0, commands: { add: (sum) => [`${sum}`, 1] } })
  // @ts-expect-error: the result is missing
  defineMachine({ initial: 0, commands: { add: (sum) => sum + 1 } })
  // @ts-expect-error: the state is a number
  defineMachine({ initial: 0, commands: {}, queries: { size: (text: string) => text.length } })
})

compiles('an upgrade is typed from version to version', () => {
  const node = raft({ id: 'a', machine: mapBank, storage: memory() })
  expectTypeOf(node.apply(deposit)).toEqualTypeOf<Promise<'booked' | 'mapped'>>()
  expectTypeOf(node.apply(refund)).toEqualTypeOf<Promise<number>>()
  expectTypeOf(node.apply({ type: 'close', name: 'a' })).toEqualTypeOf<Promise<boolean>>()
  expectTypeOf(valueOf(node.state$)).toEqualTypeOf<Accounts | Map<string, number>>()
  const first = defineMachine({
    initial: 0,
    commands: { add: (n, c: { by: number }) => [n + c.by, n] },
  })
  const second = defineUpgrade(first, {
    version: 1,
    upgrade: (sum) => ({ sum }),
    commands: { add: ({ sum }, { by }) => [{ sum: sum + by }, sum] },
  })
  defineUpgrade(second, {
    version: 2,
    upgrade: (state) => (expectTypeOf(state).toEqualTypeOf<{ sum: number }>(), [state.sum]),
    commands: {
      add: (list, { by }) => [[...list, by], by],
      refund: { schema: Refund, apply: (list, { cents }) => [[...list, -cents], cents] },
    },
  })
  // @ts-expect-error: `add` has no handler
  defineUpgrade(first, { version: 1, upgrade: (sum) => [sum], commands: {} })
  // @ts-expect-error: `add` returns the old state
  defineUpgrade(first, { version: 1, upgrade: (sum) => [sum], commands: { add: () => [1, 1] } })
})

compiles('types pass through combine', () => {
  const machine = combine({ bank, counter, ...coordination }, { upgrades: { bank: [1] } })
  const node = raft({ id: 'a', machine, storage: memory() })
  expectTypeOf(node.apply(['bank', deposit])).toEqualTypeOf<Promise<'booked'>>()
  expectTypeOf(node.apply(['counter', 1])).toEqualTypeOf<Promise<string>>()
  expectTypeOf(node.read(['bank', { type: 'names' }])).toEqualTypeOf<Promise<string[]>>()
  const parts = partsOf(node, machine)
  expectTypeOf(parts.bank.apply(refund)).toEqualTypeOf<Promise<number>>()
  expectTypeOf(parts.bank.read(balance)).toEqualTypeOf<Promise<number>>()
  expectTypeOf(parts.counter.apply(1)).toEqualTypeOf<Promise<string>>()
  const commit = valueOf(parts.bank.commits$.pipe(ofType('deposit')))
  expectTypeOf(commit.result).toEqualTypeOf<'booked'>()
  coordinate(node)
  const main = raft({
    id: 'a',
    machine: combine({ firstBank, counter }, { main: 'firstBank' }),
    storage: memory(),
  })
  expectTypeOf(main.apply(deposit)).toEqualTypeOf<Promise<'booked'>>()
})

compiles('SQLite takes the same handlers', () => {
  const shop = sqlite('shop.db', {
    migrations: ['create table t (n)'],
    commands: {
      add: (db, { n }: { n: number }, { now }) => (db.run('', n, now), 'added'),
      refund: { since: 1, schema: Refund, apply: (db, { cents }) => db.run('', cents).changes },
    },
    queries: { all: (db) => db.all<{ n: number }>(''), one: (db) => db.get('') },
  })
  const node = raft({ id: 'a', machine: shop, storage: memory() })
  expectTypeOf(node.apply({ type: 'add', n: 1 })).toEqualTypeOf<Promise<'added'>>()
  expectTypeOf(node.read({ type: 'all' })).toEqualTypeOf<Promise<{ n: number }[]>>()
  expectTypeOf(node.read({ type: 'one' })).toEqualTypeOf<Promise<SqlRow | undefined>>()
  const machine = combine({ shop, ...coordination }, { main: 'shop' })
  const whole = raft({ id: 'a', machine, storage: memory() })
  expectTypeOf(whole.apply(refund)).toEqualTypeOf<Promise<number>>()
  expectTypeOf(partsOf(whole, machine).shop.apply(refund)).toEqualTypeOf<Promise<number>>()
  coordinate(whole)
  expectTypeOf(sqlite<typeof shop>(new URL('file:///shop.js'))).toEqualTypeOf(shop)
})

compiles('replicas, clients and clusters have the types too', async () => {
  const node = await replica({ machine: bank, directory: '' })
  expectTypeOf(node.apply(deposit)).toEqualTypeOf<Promise<'booked'>>()
  expectTypeOf(node).toExtend<NodeOf<typeof bank>>()
  expectTypeOf(node).toExtend<ReplicaOf<typeof bank>>()
  expectTypeOf(raft({ id: 'a', machine: bank, storage: memory() })).toEqualTypeOf<
    NodeOf<typeof bank>
  >()
  const supervised$ = raft$({ id: 'a', machine: bank, storage: memory() })
  expectTypeOf(valueOf(supervised$)).toEqualTypeOf<NodeOf<typeof bank>>()
  const client: ClientOf<typeof bank> = connect({ servers: [], cluster: '', machine: bank })
  expectTypeOf(client.apply(deposit)).toEqualTypeOf<Promise<'booked'>>()
  expectTypeOf(client.read(balance)).toEqualTypeOf<Promise<number>>()
  expectTypeOf(client.liveQuery(balance, { isEqual: (a, b) => a - b < 1 })).toEqualTypeOf<
    Observable<number>
  >()
  expectTypeOf(valueOf(client.propose(refund)).result).toEqualTypeOf<number>()
  expectTypeOf(
    valueOf(client.commits(1).pipe(ofType('refund'))).command.type,
  ).toEqualTypeOf<'refund'>()
  expectTypeOf(cluster(3, { machine: bank }).node('a')).toEqualTypeOf<NodeOf<typeof bank>>()
  const deploy = cluster(3, { machine: (_, restarts) => (restarts === 0 ? firstBank : mapBank) })
  expectTypeOf(deploy.node('a').apply(refund)).toEqualTypeOf<Promise<number>>()
})

compiles('what takes a node takes that of a defined machine', async () => {
  const node = await replica({ machine: bank, directory: '' })
  admin(node, {})
  void metrics(node)
  void serveClients(node, { cluster: '', listen: '', allow: {} })
  void whileLeader(node, () => of(1))
  void commitsFrom(node, 1)
  expectTypeOf(of(deposit).pipe(propose(node))).toEqualTypeOf<Observable<'booked'>>()
  expectTypeOf(of(balance).pipe(query(node))).toEqualTypeOf<Observable<number>>()
  machineLaws(it, firstBank, { commands: [deposit], queries: [balance] })
})

compiles('the functions of `allow` get the commands and queries of a defined machine', async () => {
  const node = await replica({ machine: bank, directory: '' })
  void serveClients(node, {
    cluster: '',
    listen: '',
    allow: {
      command(command, { certificate }) {
        // @ts-expect-error The machine has no such command.
        if (command.type === 'steal') return false
        if (command.type !== 'deposit') return 'only deposits'
        expectTypeOf(command.cents).toEqualTypeOf<number>()
        return command.to === certificate
      },
      query(query) {
        expectTypeOf(query).toEqualTypeOf<QueryOf<typeof bank>>()
        return Promise.resolve(query.type === 'balance')
      },
      // @ts-expect-error A function that returns nothing would refuse everything.
      commits: () => undefined,
    },
  })
})

compiles('a function of `allow` tells its own commands from those of coordination', () => {
  const node = raft({
    id: 'a',
    machine: combine({ bank, ...coordination }, { main: 'bank' }),
    storage: memory(),
  })
  void serveClients(node, {
    cluster: '',
    listen: '',
    allow: {
      command: (command) => 'type' in command && command.type === 'deposit' && command.cents > 0,
    },
  })
})

compiles('plain machines keep their types, and mocks need nothing new', async () => {
  const node: RaftNode<number, string> = raft<number, number, string>({
    id: 'a',
    machine: counter,
    storage: memory(),
  })
  const own: NodeOf<typeof counter> = raft({ id: 'a', machine: counter, storage: memory() })
  expectTypeOf(own.apply(1)).toEqualTypeOf<Promise<string>>()
  expectTypeOf(own.state$).toEqualTypeOf<Observable<number>>()
  const notes = sqlite('', { apply: (_, text: string) => text.length, query: (_, n: 1) => [n] })
  const durable: NodeOf<typeof notes> = raft({ id: 'a', machine: notes, storage: memory() })
  expectTypeOf(durable.apply('')).toEqualTypeOf<Promise<number>>()
  expectTypeOf(durable.read(1)).toEqualTypeOf<Promise<1[]>>()
  const plain: ReplicaOf<typeof counter> = await replica({ machine: counter, directory: '' })
  const servers: Cluster<number, string> = cluster(3, { machine: counter })
  const both = raft({ id: 'a', machine: combine({ counter, ...coordination }), storage: memory() })
  expectTypeOf(both.apply(['counter', 1])).not.toEqualTypeOf<Promise<string>>()
  type Released = keyof ReplicaNode<never, never> | keyof Client<never, never, never, never>
  expectTypeOf<Extract<Released, 'read' | 'promises'>>().toBeNever()
  const partsIn = <P extends Record<string, Machine<unknown, unknown, unknown, unknown, unknown>>>(
    parts: P,
  ): { readonly [K in keyof P]: NodePart<P[K]> } => partsOf(node as never, combine(parts))
  return [plain, servers, partsIn]
})

compiles('an upgrade keeps the clock of every earlier version, and invents none', () => {
  const plain = defineMachine({ initial: 0, commands: { tick: (n) => [n, n] } })
  const timed = defineMachine({ initial: 0, clock: true, commands: { tick: (n) => [n, n] } })
  const second = defineUpgrade(timed, {
    version: 1,
    upgrade: (n, { now }) => n + now,
    commands: { tick: (n, _, { now }) => [n + now, n] },
  })
  defineUpgrade(second, {
    version: 2,
    upgrade: (n) => n,
    commands: { tick: (n, _, { random }) => [n + random(), n] },
  })
  defineUpgrade(plain, {
    version: 1,
    upgrade: (n) => n,
    commands: {
      tick: (n, _, context) => {
        expectTypeOf(context).not.toExtend<{ now: number }>()
        return [n, n]
      },
    },
  })
  const swapped: [typeof plain, typeof timed] = [timed, plain]
  return swapped
})
