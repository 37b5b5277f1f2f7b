import { from, noop } from 'rxjs'
import type { Coordinator } from 'rxraft/coordination'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { createWorld, record } from './world.ts'

describe('a handler that returns', () => {
  function* steps() {
    yield 1
  }

  it.each<[string, () => unknown, unknown, number]>([
    ['an array', () => [1, 2, 3], 3, 1],
    ['an array of one', () => [1], 1, 1],
    ['an empty array', () => [], undefined, 1],
    ['a Set', () => new Set([1]), 1, 1],
    ['an iterator', () => new Set([1]).values(), 1, 1],
    ['a promise', () => Promise.resolve([1, 2]), [1, 2], 0],
    ['an Observable', () => from([1, 2]), 2, 0],
    ['a generator', steps, 1, 0],
    ['a string', () => 'ab', 'ab', 0],
  ])('%s warns once, if that is a bare collection', async (name, handle, result, count) => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(noop)
    onTestFinished(() => warn.mockRestore())
    const { a, settle, flow } = createWorld()
    const worker = record(a.queue(name).work(handle))
    await settle(a.queue(name).addAll([{ value: 1 }, { value: 2 }]))
    await flow(100)
    expect(worker.values.map((it) => it.result)).toEqual([result, result])
    const warning: unknown = expect.stringContaining(`"${name}" returned a collection`)
    expect(warn.mock.calls).toEqual(Array(count).fill([warning]))
  })
})

describe('a hold inside the function of the same lock', () => {
  const hold = (shop: Coordinator, work: () => unknown, options = {}) =>
    shop.lock('x').promises.hold(work, options)

  it('shows as a waiter of its own holder, and fails after its `wait`', async () => {
    const { a, flow, settle } = createWorld({ isSlow: true })
    const outcome = hold(a, () => hold(a, noop, { wait: 3000 })).catch((error: unknown) => error)
    await flow(1000)
    expect((await settle(a.overview())).locks).toMatchObject([{ name: 'x', waiting: 1 }])
    await flow(3000)
    expect(await outcome).toMatchObject({ name: 'LockBusy' })
  })

  it('gets its turn if it is not awaited', async () => {
    const { a, sleep, flow } = createWorld({ isSlow: true })
    let inner: Promise<unknown> | undefined
    void hold(a, async () => {
      inner = hold(a, () => 'inner')
      await sleep(4000)
    })
    await flow(4500)
    expect(await inner).toBe('inner')
  })
})
