import { describe, expect, it } from 'vitest'
import { pack } from '../../../../lib/protocol/batch.ts'
import { bytes } from '../../../../lib/codec.ts'
import type { DurableMachine } from '../../../../lib/types/durableMachine.ts'
import { Backlog } from '../../../../node/machines/durable/backlog.ts'
import { Journal } from '../../../../node/machines/durable/journal.ts'
import { Transactions } from '../../../../node/machines/durable/transactions.ts'
import { resolveSettings } from '../../../../lib/options/settings.ts'
import { SimulatedDatabase } from '../../../../tools/simulator/durable/simulatedDatabase.ts'
import { VirtualClock } from '../../../../tools/simulator/time/virtualClock.ts'
import { store } from '../../../../tools/simulator/workload/store.ts'
import { memory } from 'rxraft/storage/memory'

/** Applies one batch of commands that take `ms` each, and returns the number of commands in each transaction. */
function transactionsOf(count: number, length: number, ms: number, otherWorkMs = 0): number[] {
  const scheduler = new VirtualClock()
  const machine: DurableMachine<Uint8Array, unknown, never, unknown> = {
    ...new SimulatedDatabase().machine(),
    apply: (entries) => {
      scheduler.runUntil(scheduler.now() + ms * entries.length)
      return entries.map(() => ({ ok: true, result: 0 }))
    },
  }
  const backlog = new Backlog()
  const payloads = Array.from({ length: count }, () => new Uint8Array(length))
  backlog.push([{ index: 1, term: 1, kind: 'command', count, bytes: pack(payloads) }])
  const notices = { isObserved: false, report: () => undefined }
  const settings = {
    ...resolveSettings({ id: 'a', machine: store, scheduler, storage: memory() }),
    codec: bytes,
    notices,
  }
  const transactions = new Transactions(machine, settings, backlog, {
    *check() {},
    isStarting: false,
  })
  const journal = new Journal([], 0)
  const sizes: number[] = []
  while (backlog.first !== undefined) {
    const before = journal.position.index
    transactions.run(journal).next()
    sizes.push(journal.position.index - before)
    scheduler.runUntil(scheduler.now() + otherWorkMs)
  }
  return sizes
}

describe('a transaction', () => {
  it('takes all cheap commands up to the next fingerprint', () => {
    expect(transactionsOf(3000, 10, 0.001)).toEqual([1024, 1024, 952])
  })

  it('takes as many costly commands as fit into 10 ms', () => {
    expect(0.3 * Math.max(...transactionsOf(1000, 10, 0.3))).toBeLessThan(10)
  })

  it.each([
    [30, 30],
    [2_000, 51],
  ])('takes its turn on a busy event loop: after %i ms, %i commands of 1 ms', (busyMs, count) => {
    expect(transactionsOf(200, 10, 1, busyMs).slice(1, 3)).toEqual([count, count])
  })

  it('takes a very slow command alone, once it has measured some', () => {
    expect(transactionsOf(7, 10, 50)).toEqual([4, 1, 1, 1])
  })

  it('ends with the command that fills 1 MiB', () => {
    expect(transactionsOf(7, 400_000, 0)).toEqual([3, 3, 1])
  })
})
