// What the compiler infers through overloads and from a context shows only in a program. Never edit one: add another.

/** Each program begins with this. */
export const PRELUDE = `
import { filter, from, map, of, type Observable } from 'rxjs'
import { combine, defineMachine, partsOf, raft, type Machine, type NodeOf, type RaftNode } from 'rxraft'
import { connect, type Client, type ClientOf, type LiveClient } from 'rxraft/client'
import { coordinate, coordination, type Queue } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { propose, query, whileLeader } from 'rxraft/operators'
import { replica } from 'rxraft/replica'
import { cluster } from 'rxraft/testing'

const machine = defineMachine({
  initial: 0,
  commands: { add: (n, { by }: { by: number }) => [n + by, n + by], sell: (n) => [n, 'sold out'] },
  queries: { count: (n) => n, title: () => 'shop' },
})
const servers = { servers: ['/clients'], cluster: 'shop' }
declare const plain: Machine<number, number, string, 'count', number>
declare const node: NodeOf<typeof machine>, injected: ClientOf<typeof machine>
declare const plainNode: RaftNode<number, string, 'count', number>
declare const results: Map<number, string>
`

/** If a program compiles with a release, it must compile with this tree. */
export const PROGRAMS: Readonly<Record<string, string>> = {
  'calls of a node': `
    const sum: number = await node.apply({ type: 'add', by: 1 })
    const title: string = await node.read({ type: 'title' })
    const count$: Observable<number> = node.liveQuery({ type: 'count' }, (a, b) => a - b < 2)
    const made: NodeOf<typeof machine> = raft({ id: 'a', machine })
    const tested: NodeOf<typeof machine> = cluster(3, { machine }).node('a')`,
  'handlers of each form, with and without a clock': `
    import { defineUpgrade, type ApplyContext, type Clock } from 'rxraft'
    type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false
    const stamp = (context: ApplyContext, _clock: Partial<Clock>) => context.now ?? 0
    const apart = (n: number, _: { by: number }, { index }: ApplyContext): readonly [number, number] => [n, index]
    const first = defineMachine({
      initial: 0,
      commands: {
        apart,
        short: (n, _, context) => [n, stamp(context, context)],
        long: {
          since: 1,
          apply(n, { by }: { by: number }, context) {
            const isSame: Same<typeof context, ApplyContext> = true
            return [n + by + (context.random?.() ?? 0), context.now] as const
          },
        },
      },
      upgrade: (n, _version, context) => n + stamp(context, context),
    })
    const second = defineUpgrade(first, {
      version: 2,
      clock: true,
      upgrade: (sum, { now }) => ({ sum, at: now }),
      commands: {
        apart: (state, { by }) => [state, by],
        short: (state, _, { now }) => [{ ...state, at: now }, now],
        long: ({ sum, at }, { by }, { random }) => [{ sum: sum + by, at }, random()],
      },
    })
    const time = await raft({ id: 'a', machine: second }).apply({ type: 'long', by: 1 })
    const isSame: Same<typeof time, number | undefined> = true
    const pair: readonly [number, unknown] = first.apply(0, { type: 'short' }, { index: 1, term: 1 })`,
  'calls of a part': `
    const both = combine({ shop: machine, ...coordination })
    const whole = await replica({ machine: both, directory: 'data' })
    const sum: number = await partsOf(whole, both).shop.apply({ type: 'add', by: 1 })`,
  'calls of SQLite': `
    const seats = sqlite('seats.db', { apply: (db, seat: string) => seat.length, query: (db) => true })
    const length: number = await raft({ id: 'a', machine: seats }).apply('1A')`,
  'calls of a client': `
    const client: ClientOf<typeof machine> = connect({ ...servers, machine, token: async () => null })
    const sum: number = await client.apply({ type: 'add', by: 1 })
    const count$: Observable<number> = client.liveQuery({ type: 'count' }, (a, b) => a - b < 2)
    const other: Client<number, string, 'count', number> = connect({ ...servers, machine: plain })`,
  'calls of a queue': `
    const queue = coordinate(node).queue<string, number>('mails')
    const length: number = await queue.result(await queue.add('hello'))
    queue.work(({ value }) => value.length).subscribe()`,
  'a thread': `
    import { startThread, type ThreadOf } from 'rxraft/thread'
    const handle: ThreadOf<typeof machine> = await startThread<typeof machine>(new URL('file:///node.js'))
    const sum: number = await handle.apply({ type: 'add', by: 1 })`,

  'operators of a plain machine': `
    const text$: Observable<string> = of(1).pipe(propose(plainNode))
    const count$: Observable<number> = of('count' as const).pipe(query(plainNode))
    const work$: Observable<string> = whileLeader(plainNode, () => text$)`,
  'a piped result is compared with that of another command': `
    of({ type: 'add', by: 1 } as const).pipe(propose(node), filter((it) => it !== 'sold out'))`,
  'a piped result is compared with that of another query': `
    of({ type: 'count' } as const).pipe(query(node), filter((it) => it !== 'shop'))`,
  'a piped result has the type of its command': `
    const sum$: Observable<number> = of({ type: 'add', by: 1 } as const).pipe(propose(node))
    const count$: Observable<number> = of({ type: 'count' } as const).pipe(query(node))`,
  'an operator is made before its pipe': `
    const send = propose(node)
    const result$: Observable<number | string> = from([{ type: 'sell' } as const]).pipe(send)`,

  'a fake client has no reconnect': `
    const { apply, read, propose: send, query: ask, liveQuery, commits, watch, close } = injected
    const calls = { apply, read, propose: send, query: ask, liveQuery, commits, watch, close }
    const fake: ClientOf<typeof machine> = { ...calls, connection$: injected.connection$ }`,
  'a client reconnects': `connect({ ...servers, machine }).reconnect()`,
  'a ClientOf stands for the result of connect': `
    const page = (client = connect({ ...servers, machine })) => client
    page(injected)`,
  'a ClientOf stands for a parameter with that type': `
    const page = (client: ClientOf<typeof machine> = connect({ ...servers, machine })) => client
    page(injected)`,

  'a queue takes a string': `(queue: Queue<string>) => queue.result('12')`,
  'a fake queue infers its id': `
    const fake: Pick<Queue<string, string>, 'result'> = { result: async (id) => results.get(id)! }`,
  'a fake queue declares its id': `
    const fake: Pick<Queue<string, string>, 'result'> = { result: async (id: number) => results.get(id)! }`,

  'a live query takes options': `(live: LiveClient<string, number>) => live.liveQuery('', { timeout: 1 })`,
  'a node stands for a live client': `const live: LiveClient<'count', number> = plainNode`,
  'a fake live client infers its isEqual': `
    const live: LiveClient<'count', number> = { liveQuery: (it, isEqual) => plainNode.liveQuery(it, isEqual) }`,
  'a fake live client declares its isEqual': `
    const live: LiveClient<'count', number> = {
      liveQuery: (it, isEqual?: (a: number, b: number) => boolean) => plainNode.liveQuery(it, isEqual),
    }`,
}
