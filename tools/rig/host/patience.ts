import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { SHOW_ERRORS, startNode, type Child } from '../child.ts'
import { script } from './script.ts'

export interface Patience {
  /** A Node.js process with these variables is patient, and so are its threads and children. */
  readonly env: NodeJS.ProcessEnv
  /** The clock stands without this process. */
  readonly timekeeper: Child
}

/** Starts the clock of `clock.ts`. Its files lie in `directory`, on the disk that the tests use. */
export async function startPatience(directory: string): Promise<Patience> {
  const clock = join(directory, 'clock')
  writeFileSync(clock, '')
  const timekeeper = startNode([script('timekeeper', directory), clock], SHOW_ERRORS)
  const preload = `--require ${JSON.stringify(script('preload', directory))}`
  await timekeeper.line(0)
  return {
    env: { HOST_CLOCK: clock, NODE_OPTIONS: `${preload} ${process.env['NODE_OPTIONS'] ?? ''}` },
    timekeeper,
  }
}
