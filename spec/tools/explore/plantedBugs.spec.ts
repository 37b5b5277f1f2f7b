import { describe, expect, it } from 'vitest'
import { reduce } from '../../../lib/protocol/step.ts'
import { explore } from '../../../tools/explore/explore.ts'
import { plantBug } from '../../../tools/explore/plantBug.ts'
import { plantedBugs } from '../../../tools/explore/plantedBugs.ts'
import { schedule } from '../../../tools/explore/schedule.ts'

describe('the explorer finds', () => {
  it.each(plantedBugs)('$name', async ({ bounds, via, watch, ...bug }) => {
    const limits = { watch, ...(via !== undefined && { via }) }
    const { violation, depth } = explore(await plantBug(bug), bounds, limits)
    expect(violation?.findings.map(({ invariant }) => watch.includes(invariant))).toContain(true)
    expect(schedule(violation!).at(-1)).toContain('VIOLATED')
    // The original reducer must pass the same exploration.
    const further = via === undefined ? depth + 1 : 4
    expect(explore(reduce, bounds, { ...limits, depth: further }).violation).toBeUndefined()
  })
})

it('a planted bug is refused if the sources no longer have its text', async () => {
  const bug = { text: 'a text that occurs nowhere', by: '' }
  await expect(plantBug(bug)).rejects.toThrow('occurs 0 times')
})
