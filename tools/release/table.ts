import { existsSync, readFileSync } from 'node:fs'
import { relative } from 'node:path'
import type { Check } from './check.ts'
import type { State } from './outcomes.ts'
import type { Release } from './release.ts'

const ORDER: readonly State[] = ['failed', 'not run', 'skipped', 'passed', 'untagged']
const SHOWN_FILES = 10

/** The reports, one row for each check, and then what has failed. */
export function tableOf(release: Release, heading: string): string {
  const { checks } = release
  const width = Math.max(...checks.map(({ name }) => name.length))
  const rows = checks.map((check) =>
    `${check.name.padEnd(width)}  ${verdictOf(check, release).padEnd(7)}  ${countsOf(check, release)}`.trimEnd(),
  )
  return [
    ...checks.map((check) => reportOf(check, release)),
    [heading, ...rows].join('\n'),
    ...checks.map((check) => problemsOf(check, release)),
  ]
    .filter((paragraph) => paragraph !== '')
    .join('\n\n')
}

function verdictOf(check: Check, release: Release): State {
  if (release.hasPassed(check)) return 'passed'
  const states = [...release.statesOf(check).values()]
  return ORDER.slice(0, 2).find((state) => states.includes(state)) ?? 'skipped'
}

function countsOf(check: Check, release: Release): string {
  if ('command' in check) return ''
  const states = [...release.statesOf(check).values()]
  const counts = ORDER.filter((state) => states.includes(state)).map(
    (state) => `${states.filter((it) => it === state).length} ${state}`,
  )
  return `files: ${counts.join(', ') || 'none'}`
}

function reportOf(check: Check, release: Release): string {
  const log = release.logOf(check)
  const isShown = 'command' in check && check.isReport === true && release.hasPassed(check)
  return isShown && existsSync(log) ? readFileSync(log, 'utf8').trimEnd() : ''
}

function problemsOf(check: Check, release: Release): string {
  const problems = [...release.statesOf(check)].filter(
    ([, it]) => it === 'failed' || it === 'skipped',
  )
  if (problems.length === 0) return ''
  const log = release.logOf(check)
  const advice = existsSync(log) ? `see ${relative('.', log)}` : 'run it again for a log'
  const files = 'specs' in check ? problems.slice(0, SHOWN_FILES) : []
  return [`${check.name}: ${advice}`, ...files.map(([file, state]) => `  ${state}: ${file}`)].join(
    '\n',
  )
}
