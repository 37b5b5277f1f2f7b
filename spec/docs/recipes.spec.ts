import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { blocksOf, documents } from './blocks.ts'

const linesOf = (code: string): string[] => code.split(/\r?\n/).map((line) => line.trim())

/** `spec/release/nestRecipes.spec.ts` runs the page on NestJS. */
const pages = documents().filter((file) => /guide\/recipes\/(?!nest)/.test(file))

it.each(pages)('the code in %s is from the application that the specs run', (page) => {
  const application = linesOf(readFileSync('examples/recipes/server.ts', 'utf8'))
  const shown = blocksOf(page).flatMap(({ code }) => linesOf(code))
  expect(shown).not.toEqual([])
  expect(shown.filter((line) => !application.includes(line))).toEqual([])
})
