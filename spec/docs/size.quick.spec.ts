import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { documents } from './blocks.ts'

it('the guide has at most 30 pages', () => {
  expect(documents().filter((file) => file.startsWith('docs/guide/')).length).toBeLessThanOrEqual(
    30,
  )
})

it('the README, the guide and the pages on operating have at most 50,000 words, as `wc` counts them', () => {
  const words = documents()
    .filter((file) => /^(README|docs\/(guide|operate)\/)/.test(file))
    .flatMap((file) => readFileSync(file, 'utf8').match(/\S+/g) ?? [])
  expect(words.length, 'cut repetition, or move detail to the reference').toBeLessThanOrEqual(
    50_000,
  )
})
