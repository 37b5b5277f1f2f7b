import { describe, expect, it } from 'vitest'
import { noop, type Batch } from '../../../../lib/protocol/batch.ts'
import { Journal } from '../../../../node/machines/durable/journal.ts'
import { Servers } from './support.ts'

/** The rows that a database has after these transactions of one entry each. */
function keysAfter(count: number, minBytes: number): string[] {
  const journal = new Journal([], minBytes)
  const keys = new Set<string>()
  for (let index = 1; index <= count; index++)
    for (const [key, value] of journal.finish({ index, term: 1 }))
      if (value === undefined) keys.delete(key)
      else keys.add(key)
  return [...keys]
}

describe('the journal in a database', () => {
  it('a checkpoint deletes the rows that it replaces', () => {
    const lengths = Array.from({ length: 20 }, (_, i) => keysAfter(i + 1, 1000).length)
    expect(Math.max(...lengths)).toBeGreaterThan(3)
    expect(lengths.lastIndexOf(1)).toBeGreaterThan(3)
  })

  it('a restart knows the commands that have failed since the checkpoint', () => {
    const journal = new Journal([], 1e6)
    const rows = [true, false, true].flatMap((ok, i) => {
      const position = { index: i + 1, term: 1 }
      const batch: Batch = { ...noop(position.index, 1), kind: 'command' }
      journal.record({ batch, results: [{ ...position, ok }] })
      return journal.finish(position).map(([key, value]) => [key, value!] as const)
    })
    expect(rows).toHaveLength(3)
    expect(new Journal(rows, 1e6).facts.outcomes).toMatchObject({ since: 0, failed: [2] })
  })

  it('each commit of commands has the row with their position', async () => {
    const servers = new Servers()
    const rowCounts: number[] = []
    const a = servers.add().start((machine) => ({
      commit: (rows) => (rowCounts.push(rows.length), machine.commit(rows)),
    }))
    for (const value of 'xyz') await a.append(value)
    expect(a.list).toBe('xyz')
    expect(rowCounts).not.toContain(0)
  })
})
