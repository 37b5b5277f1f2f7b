import { describeRemedies } from './remedy.ts'
import { inRealTime } from './table.ts'

describeRemedies(inRealTime)
