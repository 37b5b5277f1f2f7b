import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'

it('each ratio in the README is a median of the performance page, without rounding', () => {
  const [, speed] = readFileSync('README.md', 'utf8').split('## Speed')
  const ratios = speed!.match(/\d[\d.]*(?=(?: to [\d.]+)? (?:times|of BullMQ))/g)
  const medians = readFileSync('docs/operate/performance.md', 'utf8').match(/[\d.]+(?=\** \(\d)/g)
  expect(ratios!.filter((ratio) => !medians!.includes(ratio))).toEqual([])
})
