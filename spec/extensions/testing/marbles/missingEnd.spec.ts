import { concatMap, interval, NEVER, of, take, timer } from 'rxjs'
import { TestScheduler, type RunHelpers } from 'rxjs/testing'
import { cluster, expectLeader } from 'rxraft/testing'
import { expect, it } from 'vitest'

/** Beyond the limit of two servers, which is twice 50 s. */
const LONG = 110_000

type Servers = ReturnType<typeof cluster>
type Draw = (servers: Servers, helpers: RunHelpers, scheduler: TestScheduler) => unknown

/** Only `a` runs, and campaigns in vain, which costs the fewest steps. */
function run(draw: Draw, crashes = 'b'): number {
  const scheduler = new TestScheduler((actual, expected) => expect(actual).toEqual(expected))
  scheduler.run((helpers) => void draw(cluster(2, { crash$: of(...crashes) }), helpers, scheduler))
  return scheduler.now()
}

it('a marble test without an end fails, also beside an endless stream of its own', () => {
  const test = () =>
    run((servers) => {
      expectLeader(servers).toBe('1s -')
      interval(100).subscribe()
      servers.connect()
    })
  expect(test).toThrow("has no end: pass one, as in servers.connect(hot('1s |'))")
})

const stopAfter = (
  end$: { subscribe(observer: { complete(): void }): unknown },
  running: { unsubscribe(): void },
) => end$.subscribe({ complete: () => running.unsubscribe() })

const counted$ = interval(1000).pipe(take(LONG / 1000))

it.each<[string, Draw]>([
  ['a drawn end', (servers, { hot }) => servers.connect(hot(`${LONG}ms |`))],
  [
    'an unsubscribe at a marble',
    (servers, { hot }) => stopAfter(hot(`${LONG}ms |`), servers.connect()),
  ],
  [
    'an unsubscribe at a later timer',
    (servers) => stopAfter(timer(100).pipe(concatMap(() => timer(LONG))), servers.connect()),
  ],
  ['NEVER and an unsubscribe', (servers) => stopAfter(counted$, servers.connect(NEVER))],
  ['maxFrames', (servers, _, scheduler) => (servers.connect(), (scheduler.maxFrames = LONG + 100))],
])('a long marble test with %s passes', (_, draw) => {
  expect(run(draw)).toBeGreaterThanOrEqual(LONG)
})

it('a marble test whose servers have all crashed needs no end', () => {
  expect(run((servers) => servers.connect(), 'ab')).toBeLessThan(100)
})
