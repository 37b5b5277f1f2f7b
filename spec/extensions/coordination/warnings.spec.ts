import { filter, from, NEVER, noop } from 'rxjs'
import type { Coordinator, WorkOptions } from 'rxraft/coordination'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { createWorld, record } from './world.ts'

function watched(code: string) {
  const world = createWorld({ isSlow: true })
  const traces = record(
    world.servers.watch('a', (node) => node.trace$.pipe(filter((it) => it.type === 'notice'))),
  )
  return {
    ...world,
    lines: () => traces.values.flatMap((it) => (it.code === code ? it.message : [])),
  }
}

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

describe('the retention of a queue', () => {
  const [FEW, MANY] = [{ keep: 5 }, { keep: 500 }]

  it.each<[WorkOptions, WorkOptions, string | undefined]>([
    [MANY, FEW, 'disagree on its retention'],
    [{}, FEW, 'disagree on its retention'],
    [{ keepFailed: 1 }, { keepFailed: 2 }, 'disagree on its retention'],
    [MANY, {}, 'the worker c has reset the retention of the queue "q" from { keep: 500 }'],
    [MANY, MANY, undefined],
    [{}, {}, undefined],
  ])('with workers of %o and %o warns once: %s', async (first, second, text) => {
    const { a, b, c, pass, settle, lines } = watched('retention-differs')
    record(b.queue('q').work(noop, first))
    pass(100)
    record(c.queue('q').work(noop, second))
    for (let i = 0; i < 6; i++) await settle(a.queue('q').add(i))
    pass(100)
    expect(lines()).toEqual(text === undefined ? [] : [expect.stringContaining(text)])
  })

  it('changes without a warning if one worker follows another and names its options', () => {
    const { on, pass, lines } = watched('retention-differs')
    for (const options of [{}, MANY, FEW, MANY]) {
      const worker = record(on('b').queue('q').work(noop, options))
      pass(100)
      worker.stop()
    }
    expect(lines()).toEqual([])
  })

  it('is watched for the runs of a schedule too, and not again in a replay', () => {
    const { b, c, on, pass, lines, servers } = watched('retention-differs')
    const run = (shop: Coordinator, options = {}) =>
      record(shop.schedule('s', '0 0 1 1 *').run(noop, options))
    const first = run(b, MANY)
    pass(100)
    first.stop()
    run(c)
    pass(100)
    expect(lines()).toEqual([expect.stringContaining('"s:firings" from { keep: 500 }')])
    servers.restart('a')
    run(on('a'))
    pass(5000)
    expect(lines()).toHaveLength(1)
  })
})

describe('a call inside the function of the same name', () => {
  const hold = (shop: Coordinator, name: string, work: () => unknown, options = {}) =>
    shop.lock(name).promises.hold(work, options)

  it.each<[string, (shop: Coordinator, other: Coordinator) => unknown, string]>([
    ['a promise', (a) => hold(a, 'x', () => hold(a, 'x', noop)), 'lock "x"'],
    ['an Observable', (a) => record(a.lock('x').hold(() => a.lock('x').hold(noop))), 'lock "x"'],
    ['another coordinator', (a, other) => hold(a, 'x', () => hold(other, 'x', noop)), 'lock "x"'],
    ['another lock', (a) => hold(a, 'x', () => hold(a, 'y', () => hold(a, 'x', noop))), 'lock "x"'],
    [
      'two locks',
      (a) => Promise.all(['x', 'y'].map((it) => hold(a, it, () => hold(a, it, noop)))),
      'lock "x"',
    ],
    [
      'a leader',
      (a) => record(a.leader('x').run(() => a.leader('x').run(() => NEVER))),
      'leader "x"',
    ],
    [
      'a shared value',
      (a) => a.shared('x', 0).update(() => a.shared('x', 0).update(() => 1)),
      'value "x"',
    ],
  ])('warns once of its deadlock, through %s', async (_, begin, text) => {
    const { a, on, flow, lines } = watched('nested-wait')
    Promise.resolve(begin(a, on('a'))).catch(noop)
    await flow(4000)
    expect(lines()).toEqual([expect.stringContaining(text)])
  })

  it.each([
    ['a short function', 100, {}],
    ['a long function, with wait', 4000, { wait: Infinity }],
  ])('gets its turn in silence if it is not awaited by %s', async (_, ms, options) => {
    const { a, b, sleep, flow, lines } = watched('nested-wait')
    let inner: Promise<unknown> | undefined
    void hold(a, 'x', async () => {
      await sleep(50)
      inner = hold(a, 'x', () => 'inner', options)
      await sleep(ms)
    })
    await flow(30)
    // The inner hold waits long for this one, which is no deadlock.
    void hold(b, 'x', () => sleep(4000))
    await flow(ms + 4500)
    expect([await inner, lines()]).toEqual(['inner', []])
  })

  it('is not mistaken for a caller beside it', async () => {
    const { a, sleep, flow, lines } = watched('nested-wait')
    const holds = [hold(a, 'x', () => sleep(4000))]
    await flow(100)
    holds.push(hold(a, 'x', () => 'next'))
    await flow(4500)
    expect([await Promise.all(holds), lines()]).toEqual([[undefined, 'next'], []])
  })
})
