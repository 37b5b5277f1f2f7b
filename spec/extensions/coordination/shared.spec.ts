import { describe, expect, it } from 'vitest'
import { createWorld, record } from './world.ts'

describe('a shared value', () => {
  it('loses no update of three processes, and emits each change in order', async () => {
    const { a, b, c, pass, settle } = createWorld({ strict: true })
    const { values } = record(c.shared('n', 0).value$)
    pass(20)
    await settle(
      Promise.all([a, b, c, a, b, c].map((shop) => shop.shared('n', 0).update((n) => n + 1))),
    )
    expect(await settle(c.shared('n', 0).get())).toBe(6)
    expect(values).toEqual([0, 1, 2, 3, 4, 5, 6])
  })

  it('stays as it is if an update changes its copy and throws', async () => {
    const { a, settle } = createWorld()
    const shared = a.shared('bytes', Uint8Array.of(0))
    await settle(shared.set(Uint8Array.of(1)))
    const failed = shared.update((bytes) => Promise.reject(new Error(String(bytes.fill(9)))))
    await expect(settle(failed)).rejects.toThrow('9')
    expect([...(await settle(shared.update((bytes) => bytes)))]).toEqual([1])
  })

  it('goes on with the present value after a snapshot hid changes', async () => {
    const { a, c, servers, isolate, heal, pass, settle } = createWorld({ snapshotTailBytes: 0 })
    const { values } = record(c.shared('n', 0).value$)
    pass(20)
    isolate('c')
    for (const n of [1, 2, 3]) await settle(a.shared('n', 0).set(n))
    pass(1000)
    record(servers.node('a').snapshot())
    pass(1000)
    heal()
    pass(1000)
    expect(values).toEqual([0, 3])
  })
})

describe('a limit', () => {
  const rate = { per: 5000, max: 3 }

  it('allows `max` calls of all processes together, and more after retryAfter', async () => {
    const { a, b, c, pass, settle } = createWorld()
    const results = await settle(Promise.all([a, b, c, a, b].map((shop) => shop.limit('x', rate))))
    expect(
      results
        .filter(({ allowed }) => allowed)
        .map(({ left }) => left)
        .sort(),
    ).toEqual([0, 1, 2])
    pass(2500)
    const { allowed, retryAfter } = await settle(b.limit('x', rate))
    expect([allowed, retryAfter]).toEqual([false, 3000])
    pass(retryAfter)
    expect(await settle(b.limit('x', rate))).toEqual({
      allowed: true,
      left: 2,
      retryAfter: 0,
      resetAfter: 5000,
    })
  })

  it('tells an allowed call when its window ends', async () => {
    const { a, pass, settle } = createWorld()
    const rest = async (cost: number) => (await settle(a.limit('x', { ...rate, cost }))).resetAfter
    expect([await rest(0), await rest(1)]).toEqual([0, 5000])
    pass(2500)
    expect([await rest(1), await rest(0)]).toEqual([3000, 3000])
  })

  it('refunds an allowed call once, and only within its own window', async () => {
    const { b, pass, settle } = createWorld()
    const use = (cost: number) => settle(b.limit('x', { ...rate, cost }))
    const [late, { refund }, refused] = [await use(1), await use(2), await use(1)]
    expect(await settle(Promise.all([refused.refund(), refund(), refund()]))).toEqual([
      false,
      true,
      false,
    ])
    expect(await use(0)).toMatchObject({ left: 2 })
    pass(6000)
    const next = await use(3)
    expect(await settle(late.refund())).toBe(false)
    expect(await use(0)).toMatchObject({ left: 0 })
    await settle(next.refund())
    expect(await use(0)).toMatchObject({ left: 3, resetAfter: 0 })
  })

  it('does not count a refused call', async () => {
    const { a, settle } = createWorld()
    const results = await settle(
      Promise.all([2, 2, 0, 1].map((cost) => a.limit('x', { ...rate, cost }))),
    )
    expect(results.map(({ allowed, left }) => `${allowed} ${left}`)).toEqual([
      'true 1',
      'false 1',
      'true 1',
      'true 0',
    ])
    await expect(a.limit('x', { ...rate, cost: 4 })).rejects.toThrow('cost is 4')
  })

  it('counts the time while all servers are down', async () => {
    const { a, on, crash, restart, pass, settle } = createWorld()
    await settle(a.limit('x', { ...rate, cost: 3 }))
    pass(2100)
    for (const id of 'abc') crash(id)
    pass(3000)
    for (const id of 'abc') restart(id)
    expect(await settle(on('a').limit('x', rate))).toMatchObject({
      allowed: true,
    })
  })
})
