import { sqlite, type SqlValue } from 'rxraft/machine/sqlite'
import { describe, expect, it, onTestFinished } from 'vitest'
import { hashUnordered, hashValue } from '../../../lib/protocol/comparison/hashValue.ts'
import { drivers, temporaryPath } from './support.ts'

const LARGE = 256 * 1024

/** Returns the result of `work`, and the turns that the event loop has made meanwhile. */
async function countTurns<T>(work: () => T): Promise<{ result: Awaited<T>; turns: number }> {
  let turns = 0
  const count = () => {
    turns++
    next = setImmediate(count)
  }
  let next = setImmediate(count)
  const result = await work()
  clearImmediate(next)
  return { result, turns }
}

it('bytes keep their hash, which servers compare', () => {
  const bytes = Uint8Array.from({ length: 300 }, (_, i) => i * 7)
  expect([bytes, bytes.subarray(9), bytes.buffer].map((value) => hashValue(value))).toEqual([
    1960951630, 1020008036, 4280470250,
  ])
})

describe.each(drivers)('the hash of a database with %s', (driver) => {
  async function hashOf(values: readonly SqlValue[]) {
    const machine = sqlite<SqlValue, unknown>(temporaryPath(), {
      driver,
      migrations: ['create table t (v)'],
      apply: (db, v) => db.run('insert into t values (:v)', { v }),
    })
    await machine.open()
    onTestFinished(async () => machine.close())
    await machine.upgrade!(1)
    await machine.apply(values.map((command) => ({ index: 1, term: 1, command })))
    await machine.commit([])
    return countTurns(() => machine.hash!())
  }

  const small = Array.from({ length: 300 }, (_, i) => `row ${i}`)

  it.each([
    ['texts', (i: number) => 'x'.repeat(LARGE + i)],
    ['blobs', (i: number) => new Uint8Array(LARGE).fill(i)],
  ])('gives the event loop a turn after each of several large %s', async (_, large) => {
    const values = [...small, ...Array.from({ length: 24 }, (_, i) => large(i))]
    const { result, turns } = await hashOf(values)
    expect(result).toBe(hashUnordered([['t', hashUnordered(values.map((v) => [v]))]]))
    expect(turns - (await hashOf(small)).turns).toBeGreaterThanOrEqual(23)
  })

  it('reads small rows many at a time, also after a large one', async () => {
    const { turns } = await hashOf([new Uint8Array(LARGE), ...small])
    expect(turns).toBeLessThan(small.length / 10)
  })
})
