import { take } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { Servers } from '../machines/durable/support.ts'
import { bank, brief, collect, upTo } from './support.ts'
import { cursorAt } from '../../support/cursorAt.ts'

/** `c` is cut off while the others commit the amounts. `after` is the index of the last. */
function lagging(amounts: readonly number[], options: Parameters<typeof bank>[0] = {}) {
  const world = bank(options)
  world.servers.partition([['a', 'b'], ['c']])
  const indexes = collect(world.a.commits$, ({ index }) => index)
  world.write(amounts)
  const heal = (): void => {
    world.servers.partition(undefined)
    world.pass(1000)
  }
  return { ...world, c: world.servers.node('c'), after: indexes.at(-1) as number, heal }
}

describe('follow after an index that this server has not applied', () => {
  it('waits for it, however long the server is cut off', () => {
    const { c, after, pass, heal, write } = lagging([1, 2])
    const seen = collect(c.follow({ after: cursorAt(c, after) }), brief)
    pass(20_000)
    write([3])
    expect(seen).toEqual([])
    heal()
    expect(seen).toEqual([3])
  })

  it('waits for it on a leader that others have replaced', () => {
    const { servers, a, pass, write } = bank()
    const b = servers.node('b')
    servers.partition([['a'], ['b', 'c']])
    // In a cluster without commands, the next leader's first entry follows this one.
    const after = (collect(a.status$, ({ lastIndex }) => lastIndex)[0] as number) + 2
    const seen = collect(a.follow({ after: cursorAt(a, after) }), brief)
    pass(2000)
    write([1, 2], 'b')
    servers.partition(undefined)
    pass(1000)
    expect([b.history(1)[0]!.index, seen]).toEqual([after, [2]])
  })

  it('resets to a later state if a snapshot passes it', () => {
    const { a, c, after, heal, write, run } = lagging([1, 2], { snapshotTailBytes: 0 })
    const seen = collect(c.follow({ after: cursorAt(c, after) }), brief)
    write([3])
    run(a.snapshot())
    heal()
    write([4])
    expect(seen).toEqual(['=6', 4])
  })

  it.each(['a', 'b'])('resets on %s if the cluster has not committed it', (id) => {
    const { servers, write, pass } = bank()
    write([1, 2])
    const seen = collect(
      servers.node(id).follow({ after: cursorAt(servers.node(id), 1000) }),
      brief,
    )
    pass(10)
    write([4])
    expect(seen).toEqual(['=3', 4])
  })

  it('resets to the latest state if the server lags and the index is foreign', () => {
    const { c, after, heal } = lagging([1, 2])
    const seen = collect(c.follow({ after: cursorAt(c, after + 1) }), brief)
    heal()
    expect(seen).toEqual(['=3'])
  })

  it('asks again if the node has too many open queries', () => {
    const { a, pass } = bank({ maxOpenQueries: 1 })
    const seen = upTo(3).map(() => collect(a.follow({ after: cursorAt(a, 1000) }), brief))
    pass()
    expect(seen).toEqual([['=0'], ['=0'], ['=0']])
  })

  it('holds up no stop without a leader, which the log reports', async () => {
    const { c, after, pass, notices } = lagging([1])
    let isComplete = false
    c.follow({ after: cursorAt(c, after) }).subscribe({ complete: () => (isComplete = true) })
    pass(20_000)
    const stopped = c.stop()
    pass(10)
    expect(isComplete).toBe(true)
    expect(notices.map(({ code }) => code)).toContain('no-leader')
    await stopped
  })

  it('waits with a durable machine too', async () => {
    const world = new Servers()
    const members = ['a', 'b']
    const servers = members.map((id) => world.add(id, { members }).start())
    await world.settle(Promise.all(servers.map(({ node }) => node.ready())))
    const seen: unknown[][] = []
    servers.forEach(({ node }, i) =>
      node.commits$.pipe(take(1)).subscribe(({ index }) => {
        seen.push(
          collect(
            servers[1 - i]!.node.follow({ after: cursorAt(node, index), query: 'list' }),
            brief,
          ),
        )
      }),
    )
    await servers[0]!.append('x')
    await servers[0]!.append('y')
    await world.advance(10)
    expect(seen).toMatchObject([[{ value: 'y' }], [{ value: 'y' }]])
  })
})
