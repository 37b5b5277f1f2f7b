import { describeEverythingTogether } from './everythingTogether.ts'

describeEverythingTogether('slow')
