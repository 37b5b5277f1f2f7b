import { describeRollout } from '../describeCells.ts'

describeRollout('lone')
