import { describeRollout } from '../describeCells.ts'

describeRollout('all at once')
