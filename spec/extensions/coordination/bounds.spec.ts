import { msgpack } from 'rxraft'
import { coordination, type CoordinationCommand } from 'rxraft/coordination'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { createWorld, record } from './world.ts'

const jobs = (length: number, value: unknown = 0) =>
  Array.from({ length }, () => ({ value, attempts: 1 }))
const BROKEN = Object.assign(new Error('broken'), { stack: '' })
const broken = (): never => {
  throw BROKEN
}

describe('a queue forgets', () => {
  it('done jobs beyond keepBytes, and beyond a lowered keep without a new completion', async () => {
    const { a, pass, settle } = createWorld()
    const queue = a.queue('q')
    await settle(queue.addAll(jobs(10, 'x'.repeat(1000))))
    const worker = record(queue.work(() => 0, { keepBytes: 4500 }))
    pass(100)
    expect(await settle(queue.counts())).toMatchObject({ done: 4 })
    worker.stop()
    record(queue.work(() => 0, { keep: 1 }))
    pass(20)
    expect(await settle(queue.jobs('done'))).toMatchObject([{ id: 10 }])
  })

  it('done and failed jobs by their age, without a worker', async () => {
    const { a, pass, settle } = createWorld()
    const queue = a.queue('q')
    await settle(queue.addAll(jobs(5)))
    const worker = record(
      queue.work(({ id }) => id === 1 || broken(), {
        keepFor: 1000,
        keepFailed: 2,
        keepFailedFor: 2000,
      }),
    )
    pass(950)
    worker.stop()
    for (const [done, failed] of [
      [1, 2],
      [0, 2],
      [0, 0],
    ]) {
      expect(await settle(queue.counts())).toMatchObject({ done, failed })
      pass(700)
    }
  })

  it('everything when it is deleted, but uses no id again', async () => {
    const { a, pass, settle } = createWorld()
    const queue = a.queue('q')
    await settle(queue.add(1, { once: 'x' }))
    const worker = record(queue.work(() => 0))
    pass(20)
    worker.stop()
    await settle(
      queue.addAll([
        { value: 2, delay: 100, key: 'k' },
        { value: 3, key: 'k' },
      ]),
    )
    expect(await settle(queue.delete())).toBe(3)
    pass(200)
    expect((await settle(a.overview())).queues).toEqual([])
    expect(await settle(queue.add(1, { once: 'x' }))).toBeGreaterThan(3)
  })
})

it('failed jobs can be paged, retried once each while they fail again, and removed', async () => {
  const { a, pass, settle } = createWorld()
  const queue = a.queue('q')
  await settle(queue.addAll(jobs(1010)))
  record(queue.work(broken, { concurrency: 1000 }))
  pass(50)
  expect(await settle(queue.jobs('failed', { offset: 1008 }))).toMatchObject([
    { id: 1009 },
    { id: 1010 },
  ])
  expect(await settle(queue.retryAll())).toBe(1010)
  pass(50)
  expect(await settle(queue.removeAll('failed'))).toBe(1010)
})

it('a deleted shared value is the initial one again', async () => {
  const { a, b, pass, settle } = createWorld()
  const { values } = record(b.shared('x', 1).value$)
  pass(20)
  const shared = a.shared('x', 1)
  await settle(shared.set(5))
  expect([await settle(shared.delete()), await settle(shared.delete())]).toEqual([true, false])
  await settle(shared.update((value) => value + 1))
  pass(20)
  expect(values).toEqual([1, 5, 1, 2])
})

it('each window of a limit counts on its own, and can be deleted', async () => {
  const { a, settle } = createWorld()
  const isAllowed = async (name: string, per: number) =>
    (await settle(a.limit(name, { per, max: 1 }))).allowed
  for (const name of ['u', 'u1', 'u2', 'v']) {
    expect([await isAllowed(name, 5000), await isAllowed(name, 9000)]).toEqual([true, true])
  }
  expect(await settle(a.deleteLimit('u'))).toBe(2)
  expect(await settle(a.deleteLimit('u', { isPrefix: true }))).toBe(4)
  expect([await isAllowed('u1', 5000), await isAllowed('v', 5000)]).toEqual([true, false])
})

it('many schedules that are due together fire once each, and let other commands pass', async () => {
  const { a, pass, settle } = createWorld()
  const fired: number[] = []
  for (let i = 0; i < 300; i++) a.schedule(`s${i}`, '1 * * * * *').subscribe(() => fired.push(i))
  pass(600)
  await settle(a.queue('q').add(1))
  expect(fired.length).toBeLessThan(300)
  pass(100)
  expect(fired).toEqual(Array.from({ length: 300 }, (_, i) => i))
})

it('schedules with one time share one timer', () => {
  const at = vi.spyOn(VirtualClock.prototype, 'at')
  onTestFinished(() => at.mockRestore())
  const { a, pass } = createWorld()
  for (let i = 0; i < 300; i++) record(a.schedule(`s${i}`, '0 0 * * *'))
  pass(100)
  const timers = at.mock.results.filter(
    ({ value }) => (value as { position: number }).position >= 0,
  )
  expect(timers.length).toBeLessThan(100)
})

it('a snapshot needs little memory beside large values and jobs', () => {
  const machine = coordination.coordination
  const value = new Uint8Array(100_000)
  const commands = Array.from({ length: 10 }, (_, i): CoordinationCommand[] => [
    { type: 'set', name: `page ${i}`, value },
    { type: 'add', name: 'q', jobs: [{ value }] },
  ]).flat()
  const state = commands.reduce(
    (state, command, i) => machine.apply(state, command, { index: i + 1, term: 1 })[0],
    machine.initial,
  )
  const sizes = [...machine.snapshot(state)].map((piece) => msgpack().encode(piece).length)
  expect(Math.max(...sizes)).toBeLessThan(2 * value.length)
})
