import { testJourney } from './journey.ts'

testJourney('quick')
