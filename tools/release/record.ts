import { appendFileSync, existsSync, readFileSync } from 'node:fs'

/** The outcome of a check, or of one of its spec files. */
export interface Outcome {
  readonly name: string
  readonly commit: string
  readonly hasPassed: boolean
}

/** Appends one line, so that checks which run side by side can share the file. */
export function record(path: string, outcome: Outcome): void {
  appendFileSync(path, `${JSON.stringify(outcome)}\n`)
}

/** The latest outcome of each name on one of these commits. */
export function outcomesOn(path: string, commits: readonly string[]): Map<string, Outcome> {
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : []
  const outcomes = lines.map((line) => JSON.parse(line) as Outcome)
  return new Map(outcomes.filter((it) => commits.includes(it.commit)).map((it) => [it.name, it]))
}
