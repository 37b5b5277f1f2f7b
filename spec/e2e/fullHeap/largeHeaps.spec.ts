import { itSurvivesBeingFull, KINDS } from './survival.ts'

for (const kind of KINDS) itSurvivesBeingFull({ heap: 256 }, kind)
