import { describeRollout } from '../describeCells.ts'

describeRollout('quiet')
