import { inForce, linksAt, partsOf, slowAt, type IsOpen } from './faults.ts'
import type { Place } from './link.ts'
import { diagramOf, groupOf, lettersOf, marblesIn } from './marbles.ts'
import {
  commandsOf,
  idsOf,
  joiningOf,
  newcomerOf,
  scenarioOf,
  syntaxOf,
  usedRowsOf,
} from './scenario.ts'
import type { RowName, Scenario, Size } from './scenario.ts'

/** What a click does. The result has the time at which it takes effect. Throws `BadScenario`. */
export type Edit = (place: Place) => Place

/** Letters that name no server, in the order in which clicks use them. */
const COMMANDS = [...'xyzpqrstuvwgijklmoXYZPQRSTUVWGIJKLMO']

/** Adds a server or a command to a column. */
export const addLetter =
  (name: RowName, letter: string): Edit =>
  (place) =>
    put(name, groupOf([...lettersAt(name, place), letter]))(place)

export const propose =
  (id: string): Edit =>
  (place) => {
    const used = commandsOf(place.scenario)
    return addLetter(`to-${id}`, COMMANDS.find((it) => !used.includes(it)) ?? 'x')(place)
  }

/** Takes back the opposite marble of the same column, or else adds one. */
export const setRunning =
  (id: string, isRunning: boolean): Edit =>
  (place) => {
    const opposite = isRunning ? 'crash' : 'restart'
    const letters = lettersAt(opposite, place)
    if (!letters.includes(id)) return addLetter(isRunning ? 'restart' : 'crash', id)(place)
    const rest = letters.filter((it) => it !== id)
    return put(opposite, rest.length > 0 ? groupOf(rest) : '')(place)
  }

export const setSlow =
  (id: string, isSlow: boolean): Edit =>
  (place) => {
    const others = slowAt(place.scenario, place.at).filter((it) => it !== id)
    const slow = isSlow ? [...others, id].sort() : others
    return putState('slow', slow.length > 0 ? groupOf(slow) : 'h')(place)
  }

/** Cuts or mends the links from `id` to `peers`, in both directions. */
export const setLinks =
  (id: string, peers: readonly string[], isOpen: boolean): Edit =>
  (place) => {
    const before = linksAt(place.scenario, place.at)
    const isMeant = (from: string, to: string) => from === id && peers.includes(to)
    const after: IsOpen = (from, to) =>
      isMeant(from, to) || isMeant(to, from) ? isOpen : before(from, to)
    const { network, cuts } = drawLinks(idsOf(place.scenario), after)
    const first = putState('network', network)(place)
    const second = putState('cuts', cuts)({ ...first, at: place.at })
    return { ...second, at: Math.max(first.at, second.at) }
  }

/** Keeps the marbles that still make sense. New servers join the largest group of a partition. */
export const resize =
  (size: Size): Edit =>
  ({ scenario, at }) => {
    const [joining] = joiningOf(scenario)
    const resized: Scenario = { size, rows: joining ? { add: newcomerOf(size) } : {} }
    const idFor = (id: string): string =>
      id === joining ? newcomerOf(size) : id < newcomerOf(size) ? id : ''
    const added = idsOf(resized).slice(scenario.size, size).join('')
    const fit = (name: RowName, text: string): string => {
      if (name.startsWith('to-')) return idFor(name.slice(3)) ? text : ''
      const kept = text.replace(/[a-f]/g, idFor)
      if (!text.startsWith('(')) return kept
      const parts = partsOf(kept).filter((part) => /^\w+(>\w+)?$/.test(part))
      const largest = parts.toSorted((a, b) => a.length - b.length).at(-1)
      const grows = (part: string) => name === 'network' && parts.length > 1 && part === largest
      return `(${parts.map((part) => (grows(part) ? part + added : part)).join('|')})`
    }
    const rows = usedRowsOf(scenario).map((name): [RowName, string] => {
      const marbles = marblesIn(scenario.rows[name]!)
        .map((marble) => ({ ...marble, text: fit(name, marble.text) }))
        .filter(({ text }) => syntaxOf(name, resized).pattern.test(text))
      return [
        joining && name === `to-${joining}` ? `to-${idFor(joining)}` : name,
        diagramOf(marbles),
      ]
    })
    return {
      scenario: scenarioOf(size, Object.fromEntries(rows.filter(([, diagram]) => diagram !== ''))),
      at,
    }
  }

/** A partition where the links form one, and single cuts otherwise. */
function drawLinks(ids: readonly string[], isOpen: IsOpen): { network: string; cuts: string } {
  const reached = (from: string) => ids.filter((to) => to === from || isOpen(from, to)).join('')
  const groups = [...new Set(ids.map(reached))]
  if (groups.join('').length === ids.length) {
    return { network: groups.length === 1 ? 'h' : `(${groups.join('|')})`, cuts: 'h' }
  }
  const missed = (from: string) => ids.filter((to) => !reached(from).includes(to)).join('')
  const cuts = [...new Set(ids.map(missed))]
    .filter((receivers) => receivers !== '')
    .map((receivers) => `${ids.filter((id) => missed(id) === receivers).join('')}>${receivers}`)
  return { network: 'h', cuts: `(${cuts.join('|')})` }
}

const lettersAt = (name: RowName, { scenario, at }: Place): string[] =>
  lettersOf(marblesIn(scenario.rows[name] ?? '').find((it) => it.at === at)?.text ?? '')

/** Draws nothing where the row says the same already. */
const putState =
  (name: RowName, text: string): Edit =>
  (place) =>
    put(name, inForce(place.scenario, name, place.at - 1) === text ? '' : text)(place)

/** Replaces the marble of a column. An empty text removes it. */
const put =
  (name: RowName, text: string): Edit =>
  ({ scenario: { size, rows }, at }) => {
    const others = marblesIn(rows[name] ?? '').filter((marble) => marble.at !== at)
    const diagram = diagramOf(text === '' ? others : [...others, { at, text }])
    const free = diagramOf(others.filter((marble) => marble.at < at)).length
    return {
      scenario: scenarioOf(size, { ...rows, [name]: diagram }),
      at: text === '' ? at : Math.max(at, free),
    }
  }
