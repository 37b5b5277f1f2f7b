import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { blocksOf } from './blocks.ts'

const linesOf = (code: string): string[] => code.split(/\r?\n/).map((line) => line.trim())

// `spec/release/nestRecipes.spec.ts` runs the code for NestJS, which is in the reference.
it('the code of the recipes is from the application that the specs run', () => {
  const application = linesOf(readFileSync('examples/recipes/server.ts', 'utf8'))
  const shown = blocksOf('docs/guide/recipes.md').flatMap(({ code }) => linesOf(code))
  expect(shown).not.toEqual([])
  expect(shown.filter((line) => !application.includes(line))).toEqual([])
})
