import { testJourney } from './journey.ts'

testJourney('slow')
