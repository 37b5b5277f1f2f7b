import { concatMap, config, map, Observable, takeUntil, timer } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { combine } from 'rxraft'
import { coordinate, coordination } from 'rxraft/coordination'
import { afterEach, describe, expect, it } from 'vitest'
import { cluster } from '../../../extensions/testing/cluster.ts'

const stubborn$ = new Observable<never>(() => () => {
  throw new Error('the socket is not open')
})

const start = () => cluster(3, { machine: combine(coordination) })

/** Returns what the test has noted, and every unhandled error. */
function run(test: (servers: ReturnType<typeof start>, note: (seen: unknown) => void) => void) {
  const seen: unknown[] = []
  const note = (value: unknown): void => void seen.push(value)
  config.onUnhandledError = note
  new TestScheduler(() => undefined).run(() => {
    const servers = start()
    servers.connect(timer(1000))
    test(servers, note)
  })
  return seen
}

afterEach(() => void (config.onUnhandledError = null))

describe('aborted work whose teardown throws', () => {
  it('frees the slot of its job', () => {
    const seen = run((servers, note) => {
      const queue = coordinate(servers.node('a')).queue<string>('q')
      void queue.addAll([{ value: 'slow', attempts: 1 }, { value: 'next' }])
      queue
        .work(({ value }) => (value === 'slow' ? stubborn$ : 1), { timeout: 50 })
        .pipe(map(({ state }) => state))
        .subscribe(note)
    })
    expect(seen).toEqual(['failed', 'done'])
  })

  it('frees its lock', () => {
    const seen = run((servers, note) => {
      const lock = coordinate(servers.node('a')).lock('x')
      const first$ = lock.hold(() => stubborn$)
      first$.pipe(takeUntil(timer(500))).subscribe()
      lock.hold(() => 2).subscribe(note)
    })
    expect(seen).toEqual([2])
  })

  it('lets a consumer move to the next leader', () => {
    const seen = run((servers, note) => {
      for (const id of ['a', 'b']) {
        const handle = () => (note(id), stubborn$)
        servers.node(id).consume('mailer', handle, { after: 0 }).subscribe({ error: note })
      }
      void coordinate(servers.node('a')).shared('x', 0).set(1)
      timer(500)
        .pipe(concatMap(() => servers.node('a').transfer('b')))
        .subscribe()
    })
    expect(seen).toEqual(['a', 'b'])
  })
})
