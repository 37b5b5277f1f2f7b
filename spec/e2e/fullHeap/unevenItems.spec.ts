import { itSurvivesBeingFull, UNEVEN } from './survival.ts'

for (const kind of UNEVEN) itSurvivesBeingFull({ heap: 256 }, kind)
