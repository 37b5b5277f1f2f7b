// All cells of the sweep that sweep.spec.ts explains.
import { it } from 'vitest'
import { expectCellsToHold, LIMIT_MS } from './expectCellsToHold.ts'

it(
  'each public member survives each habit of RxJS in each state, and each exemption is needed',
  ({ annotate }) => expectCellsToHold('whole', annotate),
  LIMIT_MS.whole,
)
