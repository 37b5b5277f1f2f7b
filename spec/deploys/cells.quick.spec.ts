import { readdirSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { cellsMatching, labelOf, outcomeOf, SAMPLE, thinOut, WHOLE, type Cell } from './cells.ts'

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

it.each<[string, (cell: Cell) => unknown[]]>([
  ['edit with each outcome', (cell) => [cell.edit.label, outcomeOf(cell)]],
  ['kind alone and as a part', ({ kind, isPart }) => [kind, isPart]],
  ['kind with each past', ({ kind, past }) => [kind, past]],
  ['kind with each rollout', ({ kind, rollout }) => [kind, rollout]],
])('the thinned sample of the slow tier keeps each %s', (_, pairOf) => {
  const pairsOf = (cells: readonly Cell[]) => new Set(cells.map((cell) => pairOf(cell).join()))
  expect(pairsOf(thinOut(SAMPLE))).toEqual(pairsOf(SAMPLE))
})

it('a pattern selects one cell, or many', () => {
  const label = 'adds an index | table part | snapshots | new disks'
  expect(cellsMatching(label).map(labelOf)).toEqual([label])
  expect(cellsMatching('adds an index | | | lone')).toHaveLength(8)
})

it('the files of the whole sweep have each rollout once', () => {
  const folder = new URL('rollouts/', import.meta.url)
  const described = readdirSync(folder).map(
    (name) => /describeRollout\('(.*)'\)/.exec(readFileSync(new URL(name, folder), 'utf8'))?.[1],
  )
  expect(described.toSorted()).toEqual([...new Set(WHOLE.map((it) => it.rollout))].toSorted())
})
