import { expect, it } from 'vitest'
import { IndexReads } from '../../../../node/calls/reads/indexReads.ts'
import { Semaphore } from '../../../../node/calls/reads/semaphore.ts'

function createReads(semaphore = new Semaphore(9)) {
  const indexReads = new IndexReads(semaphore)
  const notified: string[] = []
  const wait = (index: number): (() => void) =>
    indexReads.wait(index, {
      ready: () => notified.push(`${index}`),
      fail: ({ name }) => notified.push(`${index} ${name}`),
    })
  return { indexReads, notified, semaphore, wait }
}

it('index reads wait for their index, and are ready once', () => {
  const { indexReads, notified, wait } = createReads()
  for (const index of [5, 3, 9]) wait(index)
  indexReads.onApplied(2)
  expect(notified).toEqual([])
  indexReads.onApplied(5)
  expect(notified).toEqual(['5', '3'])
  indexReads.onApplied(8)
  indexReads.onApplied(12)
  expect(notified).toEqual(['5', '3', '9'])
})

it('a cancelled index read is never ready', () => {
  const { indexReads, notified, wait } = createReads()
  const cancel = wait(3)
  wait(3)
  cancel()
  indexReads.onApplied(3)
  expect(notified).toEqual(['3'])
})

it('an index read can begin another one when it is ready', () => {
  const indexReads = new IndexReads(new Semaphore(9))
  const notified: number[] = []
  const again = (index: number): void => {
    notified.push(index)
    indexReads.wait(index + 1, { ready: () => again(index + 1), fail: () => undefined })
  }
  indexReads.wait(1, { ready: () => again(1), fail: () => undefined })
  indexReads.onApplied(1)
  indexReads.onApplied(2)
  expect(notified).toEqual([1, 2])
})

it('too many index reads are refused at once, until one is ready or cancelled [bug 52]', () => {
  const { indexReads, notified, semaphore, wait } = createReads(new Semaphore(2))
  const cancel = wait(3)
  wait(4)
  wait(5)
  expect(notified).toEqual(['5 Overloaded'])
  cancel()
  cancel()
  expect(semaphore.tryDrain()).toBe(true)
  wait(6)
  wait(7)
  indexReads.onApplied(4)
  wait(8)
  wait(9)
  expect(notified.slice(1)).toEqual(['7 Overloaded', '4', '9 Overloaded'])
})

it('an index read is ready although others wait for a later index', () => {
  const { indexReads, notified, wait } = createReads()
  wait(9)
  indexReads.onApplied(1)
  const cancel = wait(2)
  wait(3)
  cancel()
  indexReads.onApplied(3)
  indexReads.onApplied(9)
  expect(notified).toEqual(['3', '9'])
})

it('index reads fail when the node stops and after that', () => {
  const { indexReads, notified, wait } = createReads()
  wait(3)
  indexReads.stop()
  indexReads.stop()
  wait(4)
  expect(notified).toEqual(['3 Stopped', '4 Stopped'])
})
