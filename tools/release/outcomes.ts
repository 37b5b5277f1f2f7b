import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs'

/** `skipped`: none of the file's tests ran. `untagged`: the file loaded, and has no test with the check's tag. */
const RECORDED = ['passed', 'failed', 'skipped', 'untagged'] as const

export type State = (typeof RECORDED)[number] | 'not run'

export const isDone = (state: State): boolean => state === 'passed' || state === 'untagged'

/** It is committed, so that a new machine or clone goes on where another has stopped. */
export const RECORD = '.ci/release-record'

/** Keeps each outcome in a line that begins with its key. Lines are appended, so that runs can share the file. */
export class Outcomes {
  constructor(readonly file: string) {}

  /** The last line of a key counts. One that a crash has cut short counts as not run. */
  get(key: string): State {
    const text = existsSync(this.file) ? readFileSync(this.file, 'utf8') : ''
    const at = text.lastIndexOf(key)
    return RECORDED.find((state) => text.startsWith(lineOf(key, state), at)) ?? 'not run'
  }

  set(key: string, state: State): void {
    appendFileSync(this.file, lineOf(key, state))
  }

  keepOnly(keys: readonly string[]): void {
    writeFileSync(this.file, keys.map((key) => lineOf(key, this.get(key))).join(''))
  }
}

const lineOf = (key: string, state: State): string => `${key} ${state}\n`
