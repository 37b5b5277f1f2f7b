import { itSurvivesBeingFull, KINDS, UNEVEN } from './survival.ts'

for (const kind of [...KINDS, ...UNEVEN]) itSurvivesBeingFull({ heap: 64 }, kind)

itSurvivesBeingFull({ heap: 64, inThread: true }, 'wide rows')
