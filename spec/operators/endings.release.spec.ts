import { describeEndings } from './endings.ts'

describeEndings(10)
