import { describeRollout } from '../describeCells.ts'

describeRollout('growth')
