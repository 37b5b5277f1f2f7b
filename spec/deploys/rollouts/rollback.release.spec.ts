import { describeRollout } from '../describeCells.ts'

describeRollout('rollback')
