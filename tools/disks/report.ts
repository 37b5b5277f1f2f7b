import type { Outcome, Violation } from './outcome.ts'
import { REASONS, type Reason } from './reasons.ts'

export interface Result extends Pick<Outcome, 'violations' | 'notes' | 'missed'> {
  readonly name: string
  readonly ms: number
}

export const VERDICTS = [
  'holds',
  'holds despite a reason',
  'has a reason',
  'missed',
  'fails',
] as const

export type Verdict = (typeof VERDICTS)[number]

export function verdictOf(result: Result, reasons: readonly Reason[] = REASONS): Verdict {
  const excused = reasons
    .filter(({ cells }) => cells.test(result.name))
    .flatMap((it) => it.violations)
  const found = Object.keys(result.violations) as Violation[]
  if (found.length > 0) return found.every((it) => excused.includes(it)) ? 'has a reason' : 'fails'
  if (result.missed !== undefined) return 'missed'
  return excused.length > 0 ? 'holds despite a reason' : 'holds'
}

export function lineOf(result: Result): string {
  const violations = Object.entries(result.violations).map(([kind, text]) => `${kind}: ${text}`)
  const details = result.missed ?? [...violations, ...result.notes].join('; ')
  return `${verdictOf(result)}: ${result.name}: ${details.replace(/\s+/g, ' ').slice(0, 400)}`
}

export function summaryOf(cells: number, results: readonly Result[]): string {
  const tally = (kinds: Iterable<string>, all: readonly string[]): string =>
    [...kinds].map((kind) => `${kind}: ${all.filter((it) => it === kind).length}`).join(', ')
  const verdicts = results.map((result) => verdictOf(result))
  const notes = results.flatMap((result) => result.notes).sort()
  const excused = results.filter((result) => verdictOf(result) === 'has a reason')
  const reasons = REASONS.flatMap(({ cells, reason }) => {
    const count = excused.filter(({ name }) => cells.test(name)).length
    return count > 0 ? `${count} × ${reason}` : []
  })
  const counts = `cells: ${cells}, run: ${results.length}, ${tally(VERDICTS, verdicts)}`
  return [...reasons, tally(new Set(notes), notes), counts].join('\n')
}
