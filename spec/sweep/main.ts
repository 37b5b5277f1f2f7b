// The sweep's process. Prints the name of each cell as it begins, and last a report in JSON.
import type { Extent } from './report.ts'
import { installClock } from './world/clock.ts'

const [extent, pattern] = process.argv.slice(2) as [Extent, string?]

installClock()
try {
  // Loads the product only now, so that it finds no real timer.
  const { sweep } = await import('./sweep.ts')
  const report = await sweep(extent, pattern)
  process.stdout.write(`${JSON.stringify(report)}\n`, () => process.exit(0))
} catch (error) {
  // The clock collects uncaught errors, so a defect of the sweep must end the process itself.
  console.error(error)
  process.exit(1)
}
