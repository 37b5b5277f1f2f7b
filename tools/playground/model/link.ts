import { BadScenario, lengthOf, quote, scenarioOf, usedRowsOf, type Scenario } from './scenario.ts'

/** A scenario, and the time at which the slider stands. */
export interface Place {
  readonly scenario: Scenario
  readonly at: number
}

/** More than the longest scenario takes, even with each character escaped. */
const MAX_CHARACTERS = 10_000

/** The fragment of a URL, which browsers send to no server. Without a time, the link plays the scenario. */
export function hashOf(scenario: Scenario, at?: number): string {
  const fields = new URLSearchParams({ servers: String(scenario.size) })
  for (const name of usedRowsOf(scenario)) fields.set(name, scenario.rows[name]!)
  if (at !== undefined) fields.set('at', String(at))
  return `#${fields.toString()}`
}

export const hasTime = (hash: string): boolean => new URLSearchParams(hash.slice(1)).has('at')

/** Throws `BadScenario`. */
export function placeOf(hash: string): Place {
  if (hash.length > MAX_CHARACTERS) {
    const [found, most] = [hash.length, MAX_CHARACTERS].map((it) => it.toLocaleString('en'))
    throw new BadScenario(`The link has ${found!} characters. A scenario has at most ${most!}.`)
  }
  const fields = [...new URLSearchParams(hash.replace(/^#/, ''))]
  const twice = fields.find(([name], i) => fields.findIndex(([other]) => other === name) < i)
  if (twice) throw new BadScenario(`The link has ${quote(twice[0])} twice. Expected it once.`)
  const { servers, at = '0', ...rows } = Object.fromEntries(fields)
  if (servers !== '3' && servers !== '5') {
    const found = servers === undefined ? 'no number of' : quote(servers)
    throw new BadScenario(`The link has ${found} servers. Expected servers=3 or servers=5.`)
  }
  if (!/^\d+$/.test(at)) {
    throw new BadScenario(`The link has the time ${quote(at)}. Expected a whole number of ms.`)
  }
  const scenario = scenarioOf(servers === '3' ? 3 : 5, rows)
  return { scenario, at: Math.min(Number(at), lengthOf(scenario) - 1) }
}
