import { map, NEVER, of, take, tap } from 'rxjs'
import { describe, expect, it } from 'vitest'
import type { RoleStatus } from '../../node/main.ts'
import { whileLeader } from '../../operators/whileLeader.ts'
import { account, bank, collect } from '../node/streams/support.ts'
import { Servers } from '../node/machines/durable/support.ts'
import { withoutCommitNews } from '../support/withoutCommitNews.ts'

/** `a` acknowledges a command, and is cut off before the others learn that it is committed. */
function cutAfterCommit(options: Parameters<typeof bank>[0] = {}) {
  const world = bank(options, withoutCommitNews)
  world.a.commits$.pipe(take(1)).subscribe(() => world.servers.partition([['a'], ['b', 'c']]))
  world.write([5])
  return { ...world, b: world.servers.node('b') }
}

describe('work under whileLeader(node, work)', () => {
  it('begins once the new leader has applied the last acknowledged command', () => {
    const { b, pass } = cutAfterCommit()
    const [states, commits] = [collect(b.state$), collect(b.commits$, ({ command }) => command)]
    const look = () => of([collect(b.state$)[0], states.at(-1), commits.at(-1)])
    const seen = collect(whileLeader(b, look))
    pass(2000)
    expect(seen).toEqual([[5, 5, 5]])
  })

  it('never begins on a leader that steps down before that', () => {
    const { servers, b, pass } = cutAfterCommit()
    const isolate = ({ role }: RoleStatus): void => {
      if (role === 'leader') servers.partition([['a'], ['b'], ['c']])
    }
    const roles = collect(b.role$, ({ role }) => role)
    collect(b.role$, isolate)
    const seen = collect(whileLeader(b, () => of('begun')))
    pass(2000)
    expect([roles.includes('leader'), seen]).toEqual([true, []])
  })

  it('ends with the term after it has waited', () => {
    const { servers, b, pass } = cutAfterCommit()
    const log: string[] = []
    const work$ = NEVER.pipe(
      tap({ subscribe: () => log.push('begin'), finalize: () => log.push('end') }),
    )
    collect(whileLeader(b, () => work$))
    pass(2000)
    servers.partition([['a'], ['b'], ['c']])
    pass(2000)
    expect(log).toEqual(['begin', 'end'])
  })

  it('waits for an acknowledged upgrade', () => {
    const machine = { ...account, version: 0, upgrade: () => 100 }
    const { servers, restart, pass } = bank({ machine })
    machine.version = 1
    for (const id of servers.ids) restart(id)
    pass(2000)
    const b = servers.node('b')
    collect(servers.node('a').upgrade(), () => servers.partition([['a'], ['b', 'c']]))
    const seen = collect(whileLeader(b, () => b.state$.pipe(take(1))))
    pass(3000)
    expect(seen).toEqual([100])
  })

  it.each([false, true])('waits for the replay after a start (snapshot: %s)', (hasSnapshot) => {
    const { servers, a, write, run, restart, pass } = bank({ ids: ['a'] })
    write([1])
    if (hasSnapshot) run(a.snapshot())
    write([2])
    const { index } = a.history(1).at(-1)!
    restart('a')
    const node = servers.node('a')
    const hasIt$ = node.status$.pipe(map(({ appliedIndex }) => appliedIndex >= index))
    const seen = collect(whileLeader(node, () => hasIt$.pipe(take(1))))
    pass()
    expect(seen).toEqual([true])
  })

  it('waits for a database that has lost its last transaction', async () => {
    const world = new Servers()
    const server = world.add().start()
    await server.append('x')
    server.database.losePower(0)
    const seen = collect(whileLeader(server.start().node, () => of(server.list)))
    await world.advance(1000)
    expect(seen).toEqual(['x'])
  })

  it('begins at once on a leader that has applied its log', () => {
    const { a, write } = bank()
    write([5])
    expect(collect(whileLeader(a, () => a.state$))).toEqual([5])
  })
})

it('work under the operator begins at the election, so that marbles keep their columns', () => {
  const { b, pass } = cutAfterCommit()
  const seen = collect(b.role$.pipe(whileLeader(() => of(collect(b.state$)[0]))))
  pass(2000)
  expect(seen).toEqual([0])
})
