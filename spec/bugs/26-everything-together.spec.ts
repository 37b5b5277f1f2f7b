import { describeEverythingTogether } from './everythingTogether.ts'

describeEverythingTogether('quick')
