import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it, onTestFinished } from 'vitest'
import { removeDirectory } from '../support/removeDirectory.ts'
import { labelOf, outcomeOf, sqliteLast, type Cell } from './cells.ts'
import { Deployment } from './deployment.ts'
import { expectLaw } from './law.ts'

/** Returns the cluster of a cell, which ends with the current test. */
export function deploymentFor(cell: Cell): Deployment {
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-deploys-'))
  const deployment = new Deployment(cell, directory)
  onTestFinished(async () => {
    await deployment.servers.close()
    await removeDirectory(directory)
  })
  return deployment
}

/** Adds a test for each cell. Its name has the form that the variable `DEPLOYS` takes. */
export function describeCells(cells: readonly Cell[]): void {
  // Each restart of libsql collects garbage, which discards the optimized code that the other cells gain from.
  for (const cell of sqliteLast(cells))
    it(`${outcomeOf(cell)}: ${labelOf(cell)}`, () => expectLaw(deploymentFor(cell)))
}
