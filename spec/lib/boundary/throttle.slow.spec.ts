import { concatMap, defer, lastValueFrom, noop, range, retry, tap, toArray } from 'rxjs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Overloaded, raft } from '../../../node/main.ts'
import { account, bank, collect, upTo } from '../../node/streams/support.ts'
import { memory } from 'rxraft/storage/memory'

describe('a loop of retries', () => {
  it('that ends stays in its millisecond', () => {
    const { servers, clock, pass } = bank()
    const follower = servers.node('b')
    const begun = clock.now()
    let endedAt: number | undefined
    defer(() => follower.session())
      .pipe(retry(1000))
      .subscribe({ error: () => (endedAt = clock.now()) })
    pass()
    expect(endedAt).toBe(begun)
  })

  it('that never ends lets virtual time pass, and rests', () => {
    const { a, crash, pass } = bank()
    crash('a')
    let attempts = 0
    const loop = defer(() => (attempts++, a.session()))
      .pipe(retry())
      .subscribe()
    pass(1000)
    const before = attempts
    pass(1000)
    loop.unsubscribe()
    expect(attempts - before).toBeGreaterThan(0)
    expect(attempts - before).toBeLessThan(2500)
  })

  it('delays no command of another caller', () => {
    const { a, servers, pass } = bank()
    const applied = collect(servers.node('b').commits$, ({ command }) => command)
    const failing = defer(() => a.transfer('nobody'))
      .pipe(retry())
      .subscribe()
    for (const by of upTo(300)) a.propose(by).subscribe()
    pass(20)
    failing.unsubscribe()
    expect(applied).toEqual(upTo(300))
  })
})

it('each of many stale queries has its answer during the subscription', () => {
  const { a } = bank()
  const answers = upTo(500).flatMap(() => collect(a.query('digits', { consistency: 'stale' })))
  expect(answers).toHaveLength(500)
})

it('a caller whose refusal was held still gets the drain', () => {
  const { a, pass } = bank({ ids: ['a'], maxOpenQueries: 1 })
  let [refused, drained] = [0, 0]
  const error = (cause: unknown): void => {
    if (cause instanceof Overloaded) refused++
    const waiting = a.drain$.subscribe(() => (drained++, waiting.unsubscribe()))
  }
  for (let i = 0; i < 500; i++) a.query('digits').subscribe({ error })
  pass()
  expect([refused, drained]).toEqual([499, 499])
})

it('fake timers that stand still hold up no call', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const node = raft({ id: 'a', machine: account, log: false, storage: memory() })
  const running = node.connect()
  onTestFinished(() => running.unsubscribe())
  await vi.advanceTimersByTimeAsync(1000)
  for (let i = 0; i < 300; i++) await node.apply(1)
  const stale$ = node.query('digits', { consistency: 'stale' }).pipe(tap(noop))
  const answers$ = range(0, 300).pipe(concatMap(() => stale$))
  expect(await lastValueFrom(answers$.pipe(toArray()))).toHaveLength(300)
})
