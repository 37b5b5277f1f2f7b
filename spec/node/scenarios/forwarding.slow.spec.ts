import { describeForwarding } from './forwardingSweep.ts'

describeForwarding('slow')
