import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it, onTestFinished } from 'vitest'
import { removeDirectory } from '../support/removeDirectory.ts'
import { labelOf, outcomeOf, sqliteLast, WHOLE, type Cell } from './cells.ts'
import { Deployment } from './deployment.ts'
import { expectLaw } from './law.ts'
import { longUnless } from '../support/releaseTier.ts'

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

/** Adds a test for each cell. Its name has the form that the variable `DEPLOYS` takes. `stride` is that of `itSampled`. */
export function describeCells(cells: readonly Cell[], stride = 1): void {
  // Each restart of libsql collects garbage, which discards the optimized code that the other cells gain from.
  for (const [i, cell] of sqliteLast(cells).entries())
    it(`${outcomeOf(cell)}: ${labelOf(cell)}`, longUnless(i % stride === 0), () =>
      expectLaw(deploymentFor(cell)),
    )
}

/** Each rollout has a file in `rollouts/`, so that the whole sweep uses all cores and can resume. */
export const describeRollout = (rollout: Cell['rollout']): void =>
  describeCells(WHOLE.filter((cell) => cell.rollout === rollout))
