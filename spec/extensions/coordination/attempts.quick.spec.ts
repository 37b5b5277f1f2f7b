import { expect, it } from 'vitest'
import { createWorld, record } from './world.ts'

it.each(['done', 'failed'])('a job that is %s keeps its last progress', async (state) => {
  const { b, settle, pass } = createWorld()
  const queue = b.queue('q')
  const worker$ = queue.work(({ progress }) => {
    for (const percent of [10, 50, 100]) progress(percent)
    if (state === 'failed') throw new Error('planned')
  })
  record(worker$)
  const id = await settle(queue.add(1, { attempts: 1 }))
  pass(100)
  expect(await settle(queue.get(id))).toMatchObject({ state, progress: 100 })
})

it('a handler knows its last attempt, also after one that was given back, and after a retry', async () => {
  const { a, b, settle, pass, endless } = createWorld()
  const queue = b.queue('q')
  const id = await settle(queue.add(1, { attempts: 2, backoff: 1 }))
  const leaving = record(a.queue('q').work(endless().work))
  pass(100)
  leaving.stop()
  const seen: string[] = []
  const worker$ = queue.work(({ attempt, isLastAttempt }) => {
    seen.push(`${attempt} ${isLastAttempt}`)
    throw new Error('planned')
  })
  record(worker$)
  pass(200)
  await settle(queue.retry(id))
  pass(200)
  expect(seen).toEqual(['2 false', '3 true', '4 false', '5 true'])
})
