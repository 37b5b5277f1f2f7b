import { firstValueFrom, NEVER, timer } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { combine, partsOf } from '../../../node/main.ts'
import { Servers } from '../machines/durable/support.ts'
import { account, bank, brief, collect, upTo } from './support.ts'
import { raft } from '../../support/standIn.ts'
import { memory } from 'rxraft/storage/memory'

const warningsIn = ({ notices }: ReturnType<typeof bank>): string[] =>
  notices.flatMap(({ level, message }) => (level === 'warn' ? message : []))

describe('a node that stops while it is followed', () => {
  it('finishes the event in hand, and begins no other', async () => {
    const world = bank()
    const { servers, a, clock, write } = world
    let begun = 0
    const handle = () => (begun++, timer(300, clock))
    const seen = collect(a.follow({ after: 0 }).run(handle), brief)
    write(upTo(5))
    await servers.settle(a.stop())
    expect([begun, seen, warningsIn(world)]).toEqual([1, [1], []])
  })

  it('goes on for a task that waits for the projection', async () => {
    const world = bank()
    const { servers, a, clock, write } = world
    const projected$ = a.follow({ after: 0 }).run(() => timer(100, clock))
    const seen = collect(projected$, brief)
    a.onStop(() => timer(1_000, clock))
    write(upTo(5))
    await servers.settle(a.stop())
    expect([seen, warningsIn(world)]).toEqual([upTo(5), []])
  })

  it('ends a feed that a task waits for, but only between two events', async () => {
    const world = bank()
    const { servers, a, clock, write } = world
    const seen: unknown[] = []
    const ended = a
      .follow({ after: 0 })
      .run(() => timer(1_500, clock))
      .forEach((event) => void seen.push(brief(event)))
    a.onStop(() => ended)
    write(upTo(2))
    await servers.settle(a.stop())
    expect([seen, warningsIn(world)]).toEqual([[1], []])
  })

  it('says so if the time is up, unless the subscriber has left', async () => {
    const world = bank()
    const { servers, write } = world
    const [, left] = ['b', 'c'].map((id) =>
      servers
        .node(id)
        .follow()
        .run(() => NEVER)
        .subscribe(),
    )
    write([1])
    left!.unsubscribe()
    await servers.settle(servers.node('c').stop())
    expect(warningsIn(world)).toEqual([])
    await servers.settle(servers.node('b').stop())
    expect(warningsIn(world)).toContain(
      'the node stops, but could not finish the handler of follow().run: the time was up. If it awaits stop() or leave(), remove that await',
    )
  })

  it('waits for no iterator, and gives a subscriber the commands that were under way', async () => {
    const world = new Servers()
    const machine = combine({ left: account })
    const codes: string[] = []
    const { clock: scheduler } = world
    const log = ({ code }: { code: string }) => codes.push(code)
    const node = raft({
      id: 'a',
      machine,
      scheduler,
      turnScheduler: scheduler,
      log,
      storage: memory(),
    })
    const { left } = partsOf(node, machine)
    node.connect()
    for (const feed$ of [node.follow(), left.follow()])
      await world.settle<unknown>(feed$[Symbol.asyncIterator]().next())
    const seen = collect(left.follow(), brief)
    await world.settle(firstValueFrom(timer(10, scheduler)))
    await world.settle(Promise.all([left.apply(1), node.stop()]))
    expect(seen).toEqual(['=0', 1])
    expect(codes).not.toContain('stop-cut-short')
  })
})
