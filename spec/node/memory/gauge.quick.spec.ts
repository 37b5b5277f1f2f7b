import { expect, it } from 'vitest'
import { countingGaps } from '../../../node/memory/gauge.ts'

/** Each reading is an estimate, and what the process is charged. */
it.each<[string, string, number]>([
  ['counts the gaps of a process that grows', '700/720 800/860', 860],
  ['falls with a delete, although the allocator keeps the memory', '800/860 600/860', 660],
  ['forgets gaps that the process has given back', '800/860 800/810', 810],
  ['takes no more than a fifth for gaps', '600/950', 800],
  ['keeps an estimate that is higher', '800/700', 800],
  ['keeps the estimate where nothing tells the charge', '800/0', 800],
])('the figure for a container %s', (_, readings, figure) => {
  const withGaps = countingGaps({ heap: Infinity, container: 1000 })
  const figures = readings
    .split(' ')
    .map((it) => withGaps(...(it.split('/').map(Number) as [number, number])))
  expect(figures.at(-1)).toBe(figure)
})
