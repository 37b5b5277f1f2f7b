import { defer, EMPTY, noop, of } from 'rxjs'
import type { Job } from 'rxraft/coordination'
import { describe, expect, it } from 'vitest'
import { createWorld, record } from './world.ts'

describe('a job that awaits the stop of its node', () => {
  const WAYS: Record<string, (stop: () => Promise<void>) => unknown> = {
    await: async (stop) => void (await stop()),
    return: (stop) => stop(),
    'then and finally': async (stop) => void (await stop().then(noop).finally(noop)),
    'Promise.all': async (stop) => void (await Promise.all([stop()])),
    'an Observable': (stop) => defer(stop),
  }

  it.each(Object.keys(WAYS))(
    'by %s goes back to the queue at the timeout, while the others finish',
    async (way) => {
      const { a, b, servers, sleep, flow, settle } = createWorld({ isSlow: true })
      await settle(a.queue('q').addAll([{ value: 'slow' }, { value: 'stop' }]))
      let hasStopped = false
      const stop = () => servers.node('b').stop({ timeout: 8000 })
      const handle = ({ value }: Job<unknown>) =>
        value === 'slow' ? sleep(3000) : WAYS[way]!(stop)
      const worker = record(b.queue('q').work(handle, { concurrency: 2 }))
      await flow(500)
      void stop().then(() => (hasStopped = true))
      const next = record(a.queue('q').work(({ attempt }) => attempt))
      await flow(9000)
      expect(worker.values).toMatchObject([
        { value: 'slow', state: 'done' },
        { value: 'stop', state: 'lost' },
      ])
      expect([hasStopped, next.values]).toMatchObject([true, [{ value: 'stop', state: 'done' }]])
    },
  )

  it('inside a lock frees both', async () => {
    const { a, b, servers, flow, settle } = createWorld({ isSlow: true })
    await settle(a.queue('q').add('x'))
    let hasStopped = false
    const stop = async () => {
      await servers.node('b').stop({ timeout: 1500 })
      hasStopped = true
    }
    record(b.queue('q').work(() => b.lock('l').promises.hold(stop).catch(noop)))
    await flow(2000)
    expect(hasStopped).toBe(true)
    expect(await settle(a.lock('l').promises.hold(() => 'free', { wait: 0 }))).toBe('free')
  })
})

it('a job that awaits the stop of another node keeps its time', async () => {
  const { a, b, servers, sleep, flow, settle } = createWorld({ isSlow: true })
  await settle(a.queue('q').add('x'))
  servers.node('c').onStop(() => sleep(2000))
  const worker = record(b.queue('q').work(async () => void (await servers.node('c').stop())))
  await flow(3000)
  expect(worker.values).toMatchObject([{ state: 'done' }])
})

describe('lock.promises.hold', () => {
  it('resolves with the whole result, or with the last value of an Observable', async () => {
    const { a, settle } = createWorld()
    const { hold } = a.lock('l').promises
    async function* steps() {
      yield await Promise.resolve('last')
    }
    const results = [
      hold(() => [1, 2]),
      hold(() => of(1, 2)),
      hold(() => EMPTY),
      hold(noop),
      hold(steps),
    ]
    expect(await settle(Promise.all(results))).toEqual([[1, 2], 2, undefined, undefined, 'last'])
  })

  it('rejects with the error of the work, and releases the lock', async () => {
    const { a, b, settle } = createWorld()
    const failed = a.lock('l').promises.hold(() => Promise.reject(new Error('no money')))
    await expect(settle(failed)).rejects.toThrow('no money')
    expect(await settle(b.lock('l').promises.hold(() => 'free'))).toBe('free')
  })
})
