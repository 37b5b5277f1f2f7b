// Writes what follows from the declarations of options and flags: `npm run docs:reference`.

import { writeFileSync } from 'node:fs'
import { GENERATED, generate } from './generated.ts'

for (const path of Object.keys(GENERATED)) writeFileSync(path, await generate(path))
