import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Result } from '../../../tools/disks/report.ts'
import { Sweep, type Plan } from '../../../tools/disks/sweep.ts'

// `npm run disks` runs all cells.
describe.runIf(process.platform === 'linux')('the sweep of the disk', () => {
  let sweep: Sweep
  let plan: Plan
  beforeAll(async () => {
    sweep = new Sweep(1)
    plan = await sweep.discover(['first', 'again'])
  })
  afterAll(() => sweep.close())

  it('finds the calls of the log, the bookmark and a snapshot in their threads', () => {
    expect(plan.problems).toEqual([])
  })

  it.each([
    [/^table first EIO write write N\.log #2$/, ['stopped']],
    [/^table first ENOSPC start write identity\.new #1$/, ['ran on']],
    [/^table first NO_PROGRESS start write N\.log\.new #1$/, ['stopped']],
    [/^sqlite first EIO write write app\.db-wal sqlite-/, ['stopped']],
    [/^table again power-cut end$/, []],
    [/^sqlite first power-cut write /, []],
    [/^table alone stopped newest\.log delete$/, ['refused alone']],
    [/^table alone running directory replace-by-copy$/, ['served again']],
    [/^table alone stopped directory add-dated-log$/, ['served again']],
    [/^table sameHost further running secret flip$/, []],
    [/^table sameHost further stopped replica\.json delete$/, []],
  ])('a cell %s holds', async (pattern, notes) => {
    const cells = plan.cells.filter(({ name }) => pattern.test(name)).slice(0, 1)
    const results: Result[] = []
    await sweep.run(cells, (result) => results.push(result))
    const outcomes = results.map(({ violations, missed, notes }) => ({ violations, missed, notes }))
    expect(outcomes).toEqual([{ violations: {}, missed: undefined, notes }])
  })
})
