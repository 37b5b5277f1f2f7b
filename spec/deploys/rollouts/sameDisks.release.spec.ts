import { describeRollout } from '../describeCells.ts'

describeRollout('same disks')
