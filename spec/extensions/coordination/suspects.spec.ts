import { NEVER, Subject } from 'rxjs'
import type { Notice } from 'rxraft'
import type { Job } from 'rxraft/coordination'
import { expect, it } from 'vitest'
import { risks } from '../../../extensions/coordination/server/majority.ts'
import { createWorld, record } from './world.ts'

/** `b` has just died with the jobs 1 to 3. */
async function afterLoss() {
  const world = createWorld({ isSlow: true })
  await world.settle(world.a.queue('q').addAll([1, 2, 3].map((value) => ({ value }))))
  record(world.b.queue('q').work(() => NEVER, { concurrency: 3 }))
  world.pass(100)
  world.crash('b')
  return { ...world, ...world.endless<Job<unknown>>(), queue: world.c.queue('q') }
}

it('after one loss each job runs alone, before newer jobs', async () => {
  const { queue, after, now, pass, settle } = await afterLoss()
  pass(500)
  await settle(queue.addAll([{ value: 4 }, { value: 5 }]))
  const [began, starts] = [now(), [] as string[]]
  const handle = ({ id }: Job<unknown>) => {
    starts.push(`${id} in round ${Math.floor((now() - began) / 500)}`)
    return after(500)
  }
  record(queue.work(handle, { concurrency: 10 }))
  pass(2000)
  expect(starts).toEqual([0, 1, 2, 3, 3].map((round, i) => `${i + 1} in round ${round}`))
})

it('a busy worker takes the first suspect within 0.5 s, and long ones hold it up for 5 s', async () => {
  const { queue, starts, work, pass, settle } = await afterLoss()
  record(queue.work(work, { concurrency: 10 }))
  await settle(queue.add(4))
  pass(490)
  await settle(queue.add(5))
  expect(starts.map(({ id }) => id)).toEqual([4, 1])
  pass(5000)
  expect(starts.map(({ id }) => id)).toEqual([4, 1, 2, 3, 5])
})

it('a voter that protects the majority takes only new jobs until the dead one is back', async () => {
  const { queue, servers, restart, pass, settle } = await afterLoss()
  const { values } = record(queue.work(() => 0, { protectMajority: 'always' }))
  pass(1000)
  const commits = record(servers.node('a').commits$)
  pass(10_000)
  expect(commits.values).toEqual([])
  await settle(queue.result(await settle(queue.add(4))))
  restart('b')
  pass(1000)
  expect(values.map(({ id }) => id)).toEqual([4, 1, 2, 3])
})

it('a crash is a risk until that voter is back, for at most 5 minutes', () => {
  const { servers, pass } = createWorld({ isSlow: true })
  const notices$ = new Subject<Notice>()
  const { values } = record(risks(servers.node('a'), notices$))
  for (const code of ['peer-down', 'peer-connected', 'peer-crashed', 'peer-down'])
    notices$.next({ type: 'notice', source: 'transport', code, message: '', peer: 'b' })
  expect(values).toEqual(['away', undefined, 'crashed'])
  pass(300_000)
  expect(values.slice(3)).toEqual([undefined])
})
