// Tables and iterators in streams and results.
import { it } from 'vitest'
import { comparisonCases } from './values/comparisonCases.ts'
import { iteratorCases } from './values/iteratorCases.ts'
import { resultCases } from './values/resultCases.ts'
import { rowCases } from './values/rowCases.ts'
import { storedCases } from './values/storedCases.ts'

for (const cases of [rowCases, comparisonCases, iteratorCases, resultCases, storedCases])
  for (const [name, run] of Object.entries(cases)) it(name, run)
