import { retry, take } from 'rxjs'
import { describe, expect, it, vi } from 'vitest'
import { combine, partsOf } from '../../../node/main.ts'
import { Servers } from '../machines/durable/support.ts'
import { account, bank, collect, upTo } from './support.ts'
import { raft } from '../../support/standIn.ts'
import { memory } from 'rxraft/storage/memory'

describe('subscribers of select', () => {
  it.each(['node', 'part'])('of a %s share one reader', async (kind) => {
    // Each reader asks the clock, to pace itself.
    const clockCalls = async (subscribers: number): Promise<number> => {
      const world = new Servers()
      const machine = combine({ account })
      const node = raft({
        id: 'a',
        machine,
        scheduler: world.clock,
        turnScheduler: world.clock,
        storage: memory(),
      })
      const part = partsOf(node, machine).account
      const sum$ = kind === 'part' ? part.state$ : node.select((state) => state.account ?? 0)
      const seen = upTo(subscribers).map(() => collect(sum$))
      node.connect()
      await world.settle(part.apply(1))
      const now = vi.spyOn(world.clock, 'now')
      await world.settle(part.apply(2))
      expect(seen).toEqual(seen.map(() => [0, 1, 3]))
      return now.mock.calls.length
    }
    expect(await clockCalls(50)).toBe(await clockCalls(1))
  })

  it('get the present state at once, also from within a step or an emission', () => {
    const { a, write } = bank()
    const present = () => collect(a.state$.pipe(take(1))).at(0)
    const seen = [collect(a.state$, present), collect(a.commits$, present), collect(a.state$)]
    write([5])
    expect([...seen, present()]).toEqual([[0, 5], [5], [0, 5], 5])
  })

  it('fail and leave one by one', () => {
    const { a, write } = bank()
    const failing = collect(a.select((sum) => (sum > 0 ? (JSON.parse('{') as number) : sum)))
    const leaving = collect(a.state$.pipe(take(2)))
    const staying = collect(a.state$)
    write([1, 2])
    expect([failing, leaving, staying]).toEqual([
      [0, expect.any(SyntaxError)],
      [0, 1],
      [0, 1, 3],
    ])
  })

  it('get the state of an installed snapshot', () => {
    const { servers, a, write, run, pass } = bank({ snapshotTailBytes: 0 })
    const c = servers.node('c')
    const seen = upTo(2).map(() => [collect(c.state$), collect(c.liveQuery('digits'))])
    servers.partition([['a', 'b'], ['c']])
    write([10, 20])
    run(a.snapshot())
    servers.partition(undefined)
    pass(1000)
    const expected = [
      [0, 30],
      [{ digits: 1 }, { digits: 2 }],
    ]
    expect(seen).toEqual([expected, expected])
  })
})

describe('subscribers of liveQuery', () => {
  function counted() {
    const query = vi.fn(account.query)
    return { ...bank({ ids: ['a'], machine: { ...account, query } }), query }
  }

  it.each([undefined, (x: { digits: number }, y: { digits: number }) => x.digits === y.digits])(
    'share one query, which ends with the last of them (isEqual: %s)',
    (isEqual) => {
      const { a, write, query } = counted()
      const seen = upTo(50).map(() => collect(a.liveQuery('digits', isEqual).pipe(take(2))))
      query.mockClear()
      write([1, 10, 100])
      expect(query).toHaveBeenCalledTimes(2)
      expect(seen).toEqual(seen.map(() => [{ digits: 1 }, { digits: 2 }]))
      expect(collect(a.liveQuery('digits', isEqual))).toEqual([{ digits: 3 }])
    },
  )

  it('may change their results', () => {
    const { a, write } = bank()
    const seen = upTo(3).map(() => collect(a.liveQuery('digits'), (result) => result.digits++))
    write([10, 1])
    expect(seen).toEqual(seen.map(() => [1, 2]))
  })

  it('keep their query when the first of them leaves, and changes its object', () => {
    const query = (sum: number, { times }: { times: number }) => times * sum
    const { a, write } = bank({ machine: { ...account, query } as never })
    const own = { times: 2 }
    const first = a.liveQuery(own as never).subscribe()
    const seen = collect(a.liveQuery({ times: 2 } as never))
    first.unsubscribe()
    own.times = 3
    write([1])
    expect(seen).toEqual([0, 2])
  })

  it('all get the error of the query, and can begin again', () => {
    const { a, write, query } = counted()
    const retrying = collect(a.liveQuery('digits').pipe(retry(1)))
    const failing = collect(a.liveQuery('digits'))
    query.mockImplementationOnce(() => JSON.parse('{') as never)
    write([10, 100])
    expect(retrying).toEqual([{ digits: 1 }, { digits: 2 }, { digits: 3 }])
    expect(failing).toEqual([{ digits: 1 }, expect.any(SyntaxError)])
  })

  it('get no result from before their subscription while a slow query is under way', async () => {
    const world = new Servers()
    const answers: (() => void)[] = []
    const server = world.add().start((machine) => ({
      query: (key) => {
        const result = machine.query!(key)
        return new Promise((resolve) => answers.push(() => resolve(result)))
      },
    }))
    await server.append('x')
    const early = collect(server.node.liveQuery('list'))
    await server.append('y')
    const late = collect(server.node.liveQuery('list'))
    for (const answer of answers) {
      answer()
      await world.advance(50)
    }
    expect([early, late]).toEqual([['x', 'xy'], ['xy']])
  })
})
