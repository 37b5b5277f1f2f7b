import { describeRollout } from '../describeCells.ts'

describeRollout('new disks')
