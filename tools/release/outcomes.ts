import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** `skipped`: none of the file's tests ran. `untagged`: the file loaded, and has no test with the check's tag. */
const RECORDED = ['passed', 'failed', 'skipped', 'untagged'] as const

export type State = (typeof RECORDED)[number] | 'not run'

export const isDone = (state: State): boolean => state === 'passed' || state === 'untagged'

/** Keeps each outcome in a file that is named by its key, so that runs can share the folder. */
export class Outcomes {
  constructor(readonly folder: string) {}

  /** A file that a crash has cut short counts as not run. */
  get(key: string): State {
    const path = join(this.folder, key)
    const text = existsSync(path) ? readFileSync(path, 'utf8') : ''
    return RECORDED.find((state) => state === text) ?? 'not run'
  }

  set(key: string, state: State): void {
    mkdirSync(this.folder, { recursive: true })
    writeFileSync(join(this.folder, key), state)
  }
}
