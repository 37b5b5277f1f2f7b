import { describeRemedies } from './remedy.ts'
import { inVirtualTime } from './table.ts'

describeRemedies(inVirtualTime)
