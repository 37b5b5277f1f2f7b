// Cases for tables and iterators in streams and results. A spec runs them, and so do their mutants.
import { comparisonCases } from './comparisonCases.ts'
import { iteratorCases } from './iteratorCases.ts'
import { resultCases } from './resultCases.ts'
import { rowCases } from './rowCases.ts'
import { storedCases } from './storedCases.ts'
import type { Cases } from './support.ts'

export const cases: Cases = {
  ...rowCases,
  ...comparisonCases,
  ...iteratorCases,
  ...resultCases,
  ...storedCases,
}

/** Returns the first failure among the cases with these words in their names. */
export async function failingCase(words: string) {
  for (const [checker, run] of Object.entries(cases)) {
    try {
      if (checker.includes(words)) await run()
    } catch (error) {
      return { seed: 1, checker, message: String(error) }
    }
  }
  return null
}
