import { it } from 'vitest'
import { cellsMatching } from './cells.ts'
import { deploymentFor } from './describeCells.ts'
import { diverges } from './law.ts'

it('a table whose snapshot covers all commands starts with a changed one, and then differs alone', async () => {
  const [cell] = cellsMatching('changes what a command writes | table | young | quiet')
  const deployment = deploymentFor(cell!)
  await deployment.livePast()
  for (const id of deployment.ids) await deployment.snapshot(id)
  await diverges(deployment)
})
