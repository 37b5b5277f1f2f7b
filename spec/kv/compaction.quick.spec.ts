import { BehaviorSubject, interval, map, of, timer } from 'rxjs'
import { VirtualClock } from '../../tools/simulator/time/virtualClock.ts'
import { expect, it, onTestFinished } from 'vitest'
import type { LimitUsage } from '../../extensions/admin/limitUsage.ts'
import { compactNearLimit } from '../../kv/limits/compaction.ts'
import { store } from '../../kv/store/machine.ts'
import type { Command, Query } from '../../kv/store/types.ts'

const SNAPSHOT_MS = 10_000

const usageAt = (isFull: boolean): LimitUsage => ({
  memory: { used: 0, limit: 1e9, isFull: false },
  disk: { used: 1e6, limit: 1e6, isFull },
})

it.each([
  ['rests four times as long as a snapshot took while it stays full', true, true, [], 50_000],
  ['rests after a delete that makes no room', true, true, ['small'], 50_000],
  ['rests while it refuses nothing', false, false, ['large'], 50_000],
  ['ends its rest after a delete that makes room', true, true, ['large'], 10_500],
  ['ends its rest when it becomes full', false, true, [], 10_500],
])('a server near its limit %s', (_, wasFull, isFull, deleted, next) => {
  const clock = new VirtualClock()
  let state = store.initial
  const apply = (command: Command) =>
    ([state] = store.apply(state, command, { index: state.index + 1, term: 1 }))
  apply(['put', 'small', new Uint8Array(10), null])
  apply(['put', 'large', new Uint8Array(100_000), null])
  const starts: number[] = []
  const node = {
    scheduler: clock,
    query: (query: Query) => of(store.query!(state, query)),
    snapshot: () => (starts.push(clock.now()), timer(SNAPSHOT_MS, clock)),
  }
  const usage$ = new BehaviorSubject(usageAt(wasFull))
  const running = compactNearLimit(node, usage$).subscribe()
  onTestFinished(() => running.unsubscribe())
  for (const key of deleted) apply(['delete', key, null])
  const measured$ = interval(100, clock).pipe(map(() => usageAt(isFull)))
  running.add(measured$.subscribe(usage$))
  clock.runUntil(51_000)
  expect(starts[1]! - next).toBeOneOf([0, 100])
})
