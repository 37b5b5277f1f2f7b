import { delay, map, noop, pipe, Subject, tap, timer } from 'rxjs'
import { defineMachine, type Storage } from 'rxraft'
import { propose } from 'rxraft/operators'
import { memory } from 'rxraft/storage/memory'
import { cluster } from 'rxraft/testing'
import { describe, expect, it } from 'vitest'
import { testSchedulerClock } from '../../../../extensions/testing/marbles/testSchedulerClock.ts'
import { marbles } from '../../../operators/support.ts'

const having = (name: string) =>
  defineMachine({ initial: 0, commands: { [name]: (n: number) => [n + 1, n] as const } })

const CAUSES = ['a broken release', 'a failing disk', 'a crash at a commit'] as const

/** Ends the server `id` within one of its turns, soon after `at`. Returns the servers that have ended before the picture. */
function endWithinTurn(cause: (typeof CAUSES)[number], id: string, at: number, shortcuts: boolean) {
  const ended: string[] = []
  marbles(({ hot }, scheduler) => {
    const crash$ = new Subject<string>()
    const failing: Storage = pipe(
      tap(() => {
        if (scheduler.now() >= at) throw new Error('EIO')
      }),
      memory(),
    )
    const isDeploy = cause === 'a broken release'
    const servers = cluster(3, {
      shortcuts,
      machine: (_, restarts) => having(restarts === 0 ? 'sell' : 'buy'),
      storage: (own) => (cause === 'a failing disk' && own === id ? failing : memory()),
      crash$: isDeploy ? hot(`${at}ms ${id}`) : crash$.pipe(tap(() => ended.push(id))),
      restart$: isDeploy ? hot(`${at + 2}ms ${id}`) : [],
    })
    if (cause === 'a crash at a commit') servers.node(id).commits$.subscribe(() => crash$.next(id))
    servers.failures$.subscribe((failure) => ended.push(failure.id))
    hot(`${isDeploy ? 15 : at}ms x`)
      .pipe(
        map(() => ({ type: 'sell' })),
        propose(servers.node('b'), { forward: true }),
      )
      .subscribe({ error: noop })
    servers.connect(hot('100ms |'))
  })
  return ended
}

describe.each([true, false])('a picture with shortcuts: %s', (shortcuts) => {
  it.each(CAUSES)('runs to its end after %s, in any column of a heartbeat', (cause) => {
    for (const id of 'abc')
      for (const at of [30, 31, 32]) expect(endWithinTurn(cause, id, at, shortcuts)).toEqual([id])
  })
})

describe.each([true, false])("the application's own timers, with shortcuts: %s", (shortcuts) => {
  it.each([30, 31, 32])('a server that fails at %i ms cancels the delay of its link', (at) => {
    for (const id of 'abc') {
      const failed: string[] = []
      marbles(({ hot }, scheduler) => {
        const fail = (): void => {
          if (scheduler.now() >= at) throw new Error('EIO')
        }
        const storage = (own: string): Storage =>
          own === id ? pipe(tap(fail), delay(1), memory()) : memory()
        const servers = cluster(3, { shortcuts, storage, link: () => delay(1) })
        servers.failures$.subscribe((failure) => failed.push(failure.id))
        hot('25ms xxxxxxxxxx')
          .pipe(propose(servers.node('b'), { forward: true }))
          .subscribe({ error: noop })
        servers.connect(hot('100ms |'))
      })
      expect(failed).toEqual([id])
    }
  })
})

it('any other error of a timer still fails the test', () => {
  const fail = (): void => {
    throw new Error('planted')
  }
  expect(() => marbles(() => void testSchedulerClock()!.schedule(fail, 5))).toThrow('planted')
})

it('a timer that is cancelled in its own column does no work', () => {
  const fired: string[] = []
  marbles(() => {
    const clock = testSchedulerClock()!
    timer(5, clock).subscribe(() => cancelled.unsubscribe())
    const cancelled = clock.schedule(() => void fired.push('cancelled'), 5)
    clock.schedule(() => void fired.push('kept'), 5)
  })
  expect(fired).toEqual(['kept'])
})
