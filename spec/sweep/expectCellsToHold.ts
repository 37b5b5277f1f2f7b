// Runs the sweep in a process of its own, because its clock replaces globals.
import { fileURLToPath } from 'node:url'
import { expect, type TestContext } from 'vitest'
import { compile } from '../../tools/rig/bundle.ts'
import { startNode } from '../../tools/rig/child.ts'
import { labelOf, type Extent, type Finding, type Report } from './report.ts'

/** Only ends a process that is frozen, so it leaves room for a busy machine. */
export const LIMIT_MS: Record<Extent, number> = { few: 600_000, sample: 600_000, whole: 3_600_000 }

const MAIN = fileURLToPath(new URL('./main.ts', import.meta.url))

async function runSweep(extent: Extent): Promise<Report> {
  const pattern = process.env['SWEEP']
  const script = compile(MAIN, { rxraft: 'sources' })
  const child = startNode([
    '--max-semi-space-size=64',
    script,
    extent,
    ...(pattern ? [pattern] : []),
  ])
  const { code, signal } = await child.endWithin(LIMIT_MS[extent] - 10_000)
  const last = child.lines().at(-1)
  if (code !== 0)
    throw new Error(
      `the sweep exited with ${signal ?? code} in the cell "${last}"\n${child.stderr}`,
    )
  return JSON.parse(last!) as Report
}

const describe = (finding: Finding): string =>
  `${labelOf(finding)}: ${finding.fault}${finding.detail && ` (${finding.detail})`}`

const howToRun = (finding: Finding | undefined): string | undefined =>
  finding &&
  `To run one cell: SWEEP='${labelOf(finding)}' npx vitest run spec/sweep/sweep.spec.ts\n`

/** Notes how much has run, which `--reporter=verbose` shows. */
export async function expectCellsToHold(
  extent: Extent,
  annotate: TestContext['annotate'],
): Promise<void> {
  const { counts, findings, gaps } = await runSweep(extent)
  await annotate(
    Object.entries(counts)
      .map(([name, count]) => `${count} ${name}`)
      .join(', '),
  )
  expect(counts.cells, 'the number of cells').toBeGreaterThan(0)
  expect([...gaps, ...findings.map(describe)], howToRun(findings[0])).toEqual([])
}
