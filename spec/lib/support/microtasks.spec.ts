import { interval, take } from 'rxjs'
import { expect, it } from 'vitest'
import { microtaskScheduler } from '../../../lib/support/microtasks.ts'

it('microtaskScheduler runs work at the end of the turn, unless it is cancelled', async () => {
  const done: string[] = []
  microtaskScheduler.schedule((name) => done.push(name), 0, 'x')
  microtaskScheduler.schedule(() => done.push('y')).unsubscribe()
  expect(done).toEqual([])
  await Promise.resolve()
  expect(done).toEqual(['x'])
})

it('work of microtaskScheduler can schedule itself again', async () => {
  const seen: number[] = []
  await interval(10, microtaskScheduler)
    .pipe(take(3))
    .forEach((i) => seen.push(i))
  expect(seen).toEqual([0, 1, 2])
})
