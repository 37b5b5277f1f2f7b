import { map, mergeMap, takeUntil, timer } from 'rxjs'
import { TestScheduler, type RunHelpers } from 'rxjs/testing'
import { combine, type PartContext } from 'rxraft'
import { coordinate, coordination, enqueue, type Coordinator } from 'rxraft/coordination'
import { propose } from 'rxraft/operators'
import { cluster, expectStream } from 'rxraft/testing'
import { describe, expect, it } from 'vitest'

/** A single server leads after 2 ms and commits at once, so the diagrams show the operators alone. */
const draw = (test: (shop: Coordinator, helpers: RunHelpers) => void) => (): void =>
  new TestScheduler(() => undefined).run((helpers) => {
    const servers = cluster(1, {
      machine: combine(coordination),
      heartbeat: 1,
      electionTimeout: [2, 3],
    })
    servers.connect(timer(2100))
    test(coordinate(servers.node('a')), helpers)
  })

describe('in marble diagrams', () => {
  it(
    'holders of a lock take turns',
    draw((shop, { cold }) => {
      const held$ = shop.lock('x').hold(() => cold('-x-y|'))
      expectStream(held$).toBe('---x-y------')
      expectStream(held$).toBe('-------x-y--')
    }),
  )

  it(
    'the next leader starts when the first unsubscribes',
    draw((shop, { cold }) => {
      const second$ = shop.leader('x').run(() => cold('-x-x-x'))
      const first$ = second$.pipe(takeUntil(timer(6)))
      expectStream(first$).toBe(' ---x-x--------')
      expectStream(second$).toBe('-------x-x-x--')
    }),
  )

  it(
    'a job waits only for its own key',
    draw((shop, { cold }) => {
      const queue = shop.queue('q')
      void queue.addAll([{ value: 'a', key: 'k' }, { value: 'b', key: 'k' }, { value: 'c' }])
      const done$ = queue.work(() => cold('-----|'), { concurrency: 3 })
      expectStream(done$.pipe(map(({ value }) => value))).toBe('-------(ac)-b--')
    }),
  )

  it(
    'a shared value begins with the present one',
    draw((shop, { hot }) => {
      const shared = shop.shared('x', '')
      hot('                     -a----b--c-').subscribe((value) => void shared.set(value))
      const late$ = hot('       ---s').pipe(mergeMap(() => shared.value$))
      expectStream(late$).toBe('---a--b--c-')
    }),
  )

  it(
    'a schedule follows virtual time',
    draw((shop) => {
      const second$ = shop.schedule('x', '* * * * * *').pipe(map(({ due }) => String(+due / 1000)))
      expectStream(second$).toBe('1s 1 999ms 2')
    }),
  )
})

it.each(['add', 'enqueue'])('the jobs of %s start beside an idle worker of cluster(3)', (way) => {
  const app = {
    initial: 0,
    apply: (_: number, at: number, context: PartContext) => [0, enqueue(context, 'q', at)] as const,
  }
  const started: unknown[] = []
  new TestScheduler(() => undefined).run(() => {
    const servers = cluster(3, { machine: combine({ app, ...coordination }, { main: 'app' }) })
    const node = servers.node('b')
    const queue = coordinate(node).queue('q')
    queue.work(({ value }) => void started.push(value)).subscribe()
    const value$ = timer(60, 30).pipe(takeUntil(timer(130)))
    if (way === 'add') value$.subscribe((value) => void queue.add(value))
    else value$.pipe(propose(node, { forward: true })).subscribe()
    servers.connect(timer(150))
  })
  expect(started).toEqual([0, 1, 2])
})
