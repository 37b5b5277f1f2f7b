import { expect, it } from 'vitest'
import { cellsMatching, labelOf, SAMPLE, WHOLE, type Cell } from './cells.ts'

const pairsIn = (cells: readonly Cell[]) =>
  new Set(
    cells.flatMap((cell) => {
      const [edit, ...situation] = labelOf(cell).split(' | ')
      return situation.map((value) => `${edit}: ${value}`)
    }),
  )

it('the sample has each edit with each state, past and rollout', () => {
  expect(pairsIn(SAMPLE)).toEqual(pairsIn(WHOLE))
})

it('a pattern selects one cell, or many', () => {
  const label = 'adds an index | table part | snapshots | new disks'
  expect(cellsMatching(label).map(labelOf)).toEqual([label])
  expect(cellsMatching('adds an index | | | lone')).toHaveLength(8)
})
