// @module-tag search
import { types } from 'node:util'
import fc from 'fast-check'
import { noop } from 'rxjs'
import { combine, defineMachine, defineUpgrade, partsOf } from 'rxraft'
import { expect, it, onTestFinished } from 'vitest'
import { VirtualCluster } from '../../../support/virtualCluster.ts'
import { account, collect } from '../support.ts'
import { COMMANDS, initial, QUERIES, type State } from './shapes.ts'

type Change = { name: string; values: [number, number, number] }
type Query = { name: string; k: number }

const show = (result: unknown): string =>
  JSON.stringify([result], (_, value: unknown) => {
    if (types.isProxy(value)) return 'a proxy'
    return value instanceof Object && Symbol.iterator in value ? [...(value as [])] : value
  })

const ask = (state: State, { name, k }: Query) => QUERIES[name]!(state, k)

/** The second release answers each query differently, and leaves the state as it is. */
function release(version: number, isFaulty: () => boolean) {
  const change = (state: State, { name, values }: Change): [State, null] => {
    const own = isFaulty() ? { ...state, list: [99], rows: initial.spare } : state
    return [{ ...own, ...COMMANDS[name]!(own, ...values) }, null]
  }
  const first = defineMachine({ initial, commands: { change }, queries: { ask } })
  const second = defineUpgrade(first, {
    version: 1,
    upgrade: (state: State) => state,
    commands: { change },
    queries: { ask: (state: State, query: Query) => [ask(state, query)] },
  })
  return combine({ own: [first, second][version] as typeof first, account }, { main: 'own' })
}

const NAMES = [...Object.keys(COMMANDS), 'put', 'put', 'put', 'remove', 'of another part']
const changes = fc.record({
  name: fc.constantFrom(...NAMES),
  values: fc.tuple(fc.nat(29), fc.nat(8), fc.nat(6)),
})

function start(pureQueries: boolean) {
  const servers = new VirtualCluster<never, unknown, unknown, unknown, unknown>()
  onTestFinished(servers.stop)
  const faulty = new Set<string>()
  for (const version of [0, 1]) {
    for (const [i, id] of [...'abc'].entries()) {
      const machine = release(version, () => faulty.has(id)) as never
      // Without `strict`, audits would run.
      const options = { machine, pureQueries, strict: false, snapshotTailBytes: 0 }
      servers.restart(id, { ...options, members: [...'abc'], random: () => i / 3 })
    }
    servers.pass(1_000)
  }
  const [a, c] = [servers.node('a'), servers.node('c')]
  const send = (change: Change): void => {
    const command = change.name in COMMANDS ? { type: 'change', ...change } : ['account', 1]
    a.submit(command, { applied: noop, failed: noop })
  }
  return {
    servers,
    a,
    c,
    faulty,
    send,
    part: partsOf(
      c as never,
      release(1, () => false),
    ).own,
  }
}

const SEED = Number(process.env.SEED ?? 1)

it.each([true, false])(
  'every emission equals a fresh read, and none is missing, through a snapshot, a repair and an upgrade (pureQueries: %s)',
  (isPure) => {
    const { servers, a, c, faulty, send, part } = start(isPure)
    const [states, restores, wrong] = [collect(part.state$), collect(c.restored$), [] as unknown[]]
    const open = (name: string, isSelector: boolean, k: number) => {
      const query = { type: 'ask' as const, name, k }
      const fresh = () =>
        isSelector
          ? show(ask(states.at(-1) as State, query))
          : collect(c.query(query, { consistency: 'stale' }), show)[0]
      let last: string
      const check = () =>
        void (last === fresh() || wrong.push({ query, isSelector, last, fresh: fresh() }))
      const view$ = isSelector ? part.select((state) => ask(state, query)) : part.liveQuery(query)
      const subscription = view$.subscribe((result) => ((last = show(result)), check()))
      return {
        check,
        reopen: (next: number) => (subscription.unsubscribe(), open(name, isSelector, next)),
      }
    }
    const views = Object.keys(QUERIES).flatMap((name, i) => [
      open(name, false, i % 30),
      open(name, true, (7 * i) % 30),
    ])
    const settle = (ms: number): void => {
      servers.pass(ms)
      for (const view of views) view.check()
      expect(wrong.slice(0, 1)).toEqual([])
    }
    const steps = fc.tuple(
      fc.array(changes, { minLength: 1, maxLength: 3 }),
      fc.nat(views.length - 1),
    )
    const play = (phase: number, after = settle): void => {
      for (const [batch, at] of fc.sample(steps, {
        seed: 10 * SEED + phase,
        numRuns: isPure ? 30 : 6,
        unbiased: true,
      })) {
        batch.forEach(send)
        views[at] = views[at]!.reopen(batch[0]!.values[0])
        after(10)
      }
    }

    play(0)
    servers.partition([['a', 'b'], ['c']])
    play(1, servers.pass)
    collect(a.snapshot())
    servers.pass(100)
    servers.partition(undefined)
    settle(1_000)
    expect(restores).toHaveLength(1)

    play(2)
    faulty.add('c')
    send({ name: 'unread', values: [0, 0, 0] })
    settle(10)
    faulty.clear()
    collect(c.repair({ from: 'a' }))
    settle(3_000)
    expect(restores).toHaveLength(2)
    expect((states.at(-1) as State).list).not.toEqual([99])

    play(3)
    const versions = collect(a.upgrade())
    settle(1_000)
    expect(versions).toEqual([1])
    play(4)
  },
)
