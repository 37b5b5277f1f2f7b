import { filter, throwError } from 'rxjs'
import type { AddOptions, RunOptions } from 'rxraft/coordination'
import { describe, expect, it } from 'vitest'
import { createWorld, record } from './world.ts'

const EACH_SECOND = '* * * * * *'

function watched() {
  const world = createWorld({ isSlow: true })
  const traces = record(
    world.servers.watch('a', (node) => node.trace$.pipe(filter((it) => it.type === 'notice'))),
  )
  return {
    ...world,
    lines: (code: string) => traces.values.flatMap((it) => (it.code === code ? it.message : [])),
  }
}

describe('the firings of a schedule', () => {
  it.each<[string, RunOptions, boolean]>([
    ['pile up behind a slow run, as waiting jobs', {}, true],
    ['do not pile up if they skip', { overlap: 'skip' }, false],
  ])('%s', async (_, options, pileUp) => {
    const { a, pass, after, settle } = watched()
    record(a.schedule('poll', EACH_SECOND).run(() => after(8_000), options))
    pass(7_000)
    const [runs] = (await settle(a.overview())).queues
    expect(runs!.waiting >= 3).toBe(pileUp)
    expect(runs!.oldestAddedAt !== undefined).toBe(pileUp)
  })
})

describe('a job that adds its next run', () => {
  it.each<[AddOptions, boolean]>([
    [{}, false],
    [{ onceUntil: 'end' }, false],
    [{ onceUntil: 'start', key: 'poll' }, true],
  ])('with %o goes on: %s', async (options, goesOn) => {
    const { a, flow, settle } = watched()
    const next = () => a.queue('q').add(0, { once: 'poll', delay: 100, ...options })
    const worker = record(a.queue('q').work(next))
    await settle(next())
    await flow(1_000)
    expect(worker.values.length > 1).toBe(goesOn)
  })
})

it.each([1, 2])('a stop writes the lines that the limit holds back, of %i', async (count) => {
  const { a, servers, pass, settle, lines } = watched()
  const names = ['mails', 'payments'].slice(0, count)
  for (const name of names) {
    record(a.queue(name).work(() => throwError(() => new Error(`${name} broke`))))
    await settle(a.queue(name).add(1, { attempts: 1 }))
    pass(100)
  }
  expect(lines('job-failed')).toHaveLength(1)
  await settle(servers.node('a').stop())
  servers.start('a')
  pass(5_000)
  await settle(servers.node('a').stop())
  expect(lines('job-failed')).toEqual(names.map((it): unknown => expect.stringContaining(it)))
})
