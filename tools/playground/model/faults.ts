import { latest, lettersOf, marblesIn } from './marbles.ts'
import type { RowName, Scenario } from './scenario.ts'

export type IsOpen = (from: string, to: string) => boolean

/** The marble that is in force in a row where each one replaces the last. */
export const inForce = ({ rows }: Scenario, name: RowName, at: number): string =>
  latest(marblesIn(rows[name] ?? ''), at)?.text ?? 'h'

export const partsOf = (text: string): string[] =>
  text === 'h' ? [] : text.slice(1, -1).split('|')

/** Whether messages pass from one server to another. */
export function linksAt(scenario: Scenario, at: number): IsOpen {
  const groups = partsOf(inForce(scenario, 'network', at))
  const cuts = partsOf(inForce(scenario, 'cuts', at)).map((cut) => cut.split('>'))
  const groupOf = (id: string) => groups.findIndex((group) => group.includes(id))
  return (from, to) =>
    groupOf(from) === groupOf(to) &&
    !cuts.some(([senders, receivers]) => senders!.includes(from) && receivers!.includes(to))
}

export function slowAt(scenario: Scenario, at: number): string[] {
  const text = inForce(scenario, 'slow', at)
  return text === 'h' ? [] : lettersOf(text)
}
