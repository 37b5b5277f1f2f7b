import { map, mergeMap, takeUntil, timer } from 'rxjs'
import { TestScheduler, type RunHelpers } from 'rxjs/testing'
import { combine } from 'rxraft'
import { coordinate, coordination, type Coordinator } from 'rxraft/coordination'
import { cluster, expectStream } from 'rxraft/testing'
import { describe, it } from 'vitest'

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
