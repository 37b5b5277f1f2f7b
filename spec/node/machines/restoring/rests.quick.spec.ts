import { map, NEVER, startWith, Subject } from 'rxjs'
import { expect, it } from 'vitest'
import { VirtualClock } from '../../../../tools/simulator/time/virtualClock.ts'
import { LENGTH_BYTES, type Batch } from '../../../../lib/protocol/batch.ts'
import { writeU32 } from '../../../../lib/protocol/support/integers.ts'
import type { Event } from '../../../../lib/protocol/events.ts'
import type { Step } from '../../../../lib/protocol/turn.ts'
import {
  frugalRestore,
  maxSliceIn,
  restAfter,
} from '../../../../node/machines/restoring/frugalRestore.ts'
import { applyWithRests } from '../../../../operators/engine/effects/apply.ts'

/** Each slice of work takes 30 ms. */
function scene(lasting: number) {
  const clock = new VirtualClock()
  let busy = 0
  return {
    clock,
    work: () => void (busy += 30),
    scheduler: { now: () => clock.now() + busy, schedule: clock.schedule.bind(clock) },
    heap: {
      limit: 100,
      used: () => lasting,
      lasting: () => lasting,
      containerShare: () => 0,
      spare: () => ({ heap: 100, container: 100, heapLimit: 100 }),
    },
  }
}

const RESTS = [
  [79, 0],
  [80, 30],
]

it.each(RESTS)('with %i of 100 bytes in use, a restore rests %i ms after a chunk', (used, rest) => {
  const { clock, work, scheduler, heap } = scene(used)
  const chunks = map((): Event => {
    work()
    return { type: 'pieceRestored', at: scheduler.now(), index: 1, isLast: false }
  })
  const [steps$, times] = [new Subject<Step>(), [] as number[]]
  steps$
    .pipe(frugalRestore(chunks, heap, { view: { index: 0 }, pendingBytes: 0 }, scheduler))
    .subscribe(() => times.push(clock.now()))
  steps$.next({ state: { snapshots: {} }, restore: {} } as Step)
  clock.runUntil(100)
  expect(times).toEqual([rest])
})

it.each(RESTS)('with %i of 100 bytes in use, a replay rests %i ms after a slice', (used, rest) => {
  const { clock, work, scheduler, heap } = scene(used)
  const committed: readonly Batch[] = [1, 2].map((index) => ({ index, count: 1 }) as Batch)
  const applyBatch = (batch: Batch) => (work(), { batch, results: [] })
  const times: number[] = []
  NEVER.pipe(
    startWith({ committed } as Step),
    applyWithRests(applyBatch, (took) => restAfter(heap, took), scheduler),
  ).subscribe(() => times.push(clock.now()))
  clock.runUntil(100)
  expect(times).toEqual([0, rest])
})

it.each([
  [24, [10, 2]],
  [23, Array.from({ length: 12 }, () => 1)],
])('with %i MiB of heap left, a replay has slices of %j ms', (room, slices) => {
  const { clock, heap } = scene(0)
  let busy = 0
  const scheduler = { now: () => clock.now() + busy, schedule: clock.schedule.bind(clock) }
  const committed: readonly Batch[] = Array.from(
    { length: 12 },
    (_, i) => ({ index: i + 1, count: 1 }) as Batch,
  )
  const applyBatch = (batch: Batch) => (busy++, { batch, results: [] })
  const maxSlice = () => maxSliceIn({ ...heap, limit: room * 2 ** 20 })
  const lengths: unknown[] = []
  NEVER.pipe(
    startWith({ committed } as Step),
    applyWithRests(applyBatch, () => 0, scheduler, maxSlice),
  ).subscribe((event) => lengths.push(event.type === 'applied' && event.took))
  clock.runUntil(100)
  expect(lengths).toEqual(slices)
})

it('the machine gets only the commands that are admitted, in order, and the others later', () => {
  const clock = new VirtualClock()
  const bytes = Uint8Array.from([1, 2, 3, 4, 5].flatMap((it) => [...lengthOf(1), it]))
  const committed: readonly Batch[] = [
    { index: 1, term: 1, kind: 'command', count: 5, bytes },
    { index: 6, term: 1, kind: 'skip', count: 9, bytes: new Uint8Array() },
  ]
  const answers = [2, 0, 0, 1, 2]
  const applied: unknown[] = []
  const applyBatch = (batch: Batch) => {
    applied.push([clock.now(), batch.index, batch.count, batch.bytes.at(-1)])
    return { batch, results: [] }
  }
  const reported: unknown[] = []
  NEVER.pipe(
    startWith({ committed } as Step),
    applyWithRests(
      applyBatch,
      () => 0,
      clock,
      undefined,
      () => answers.shift()!,
    ),
  ).subscribe((event) => reported.push(event.type === 'applied' && event.index))
  clock.runUntil(100)
  expect(applied).toEqual([
    [0, 1, 2, 2],
    [10, 3, 1, 3],
    [10, 4, 2, 5],
    [10, 6, 9, undefined],
  ])
  expect(reported).toEqual([2, 14])
})

function lengthOf(length: number): Uint8Array {
  const bytes = new Uint8Array(LENGTH_BYTES)
  writeU32(bytes, 0, length)
  return bytes
}
