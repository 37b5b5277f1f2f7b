import { noop } from 'rxjs'
import type { Coordinator } from 'rxraft/coordination'
import { describe, expect, it } from 'vitest'
import { createWorld } from './world.ts'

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
