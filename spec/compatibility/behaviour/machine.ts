import type { Machine, PlainPart, RaftNode } from 'rxraft'
import type { Table } from 'rxraft/table'
import type * as library from './library.ts'
import { isCombined, KEYS, type Part, type Program, type Write } from './program.ts'

export type Library = typeof library

interface State {
  readonly counts: Readonly<Record<number, number>>
  readonly rows: Table<number, { count: number }>
}

interface Command {
  readonly type: string
  readonly key: number
  /** Names the step and the item. */
  readonly text: string
}

/** Equal queries share a run, and views with different numbers do not. */
interface Query {
  readonly type: 'count'
  readonly key: number
  readonly view?: number
  readonly readsClock?: boolean
}

export interface Answer {
  readonly count: number
  readonly day: number
}

type OnePart = Machine<State, Command, number, Query, Answer>

export type Node = RaftNode<Command, number, Query, Answer, State> &
  PlainPart<OnePart> & { promises: { propose(command: Command, options: object): Promise<object> } }

export const MAX_COMMAND_BYTES = 4_096

export function commandOf(given: Write['commands'][number], name: string): Command {
  if (typeof given === 'number') return { type: 'add', key: given, text: name }
  const text = given === 'too large' ? name.padEnd(2 * MAX_COMMAND_BYTES) : name
  return { type: given === 'too large' ? 'add' : given, key: 0, text }
}

/** Each part counts commands by their key. `dayOf` runs once in each query and selector. */
export function machineOf(
  library: Library,
  program: Program,
  dayOf: (readsClock: boolean) => number,
) {
  const { combine, defineMachine, partsOf, Table } = library
  const initial: State = { counts: {}, rows: Table.empty() }
  const commands = {
    add: ({ counts, rows }: State, { key }: Command): [State, number] => {
      const count = (counts[key] ?? 0) + 1
      return [{ counts: { ...counts, [key]: count }, rows: rows.with(key, { count }) }, count]
    },
    'changes nothing': (state: State): [State, number] => [state, 0],
    throws: (): never => {
      throw new Error('the command throws')
    },
  }
  function count({ counts }: State, { key, readsClock = false }: Omit<Query, 'type'>): Answer {
    if (key >= KEYS) throw new Error('the query throws')
    return { count: counts[key] ?? 0, day: dayOf(readsClock) }
  }
  const reducer: OnePart = {
    initial,
    apply: (state, command) => commands[command.type as 'add'](state, command),
    query: count,
  }
  const defined = () =>
    defineMachine({ initial, commands, queries: { count } }) as unknown as OnePart
  const main = program.machine === 'combine with main' ? 'shop' : undefined
  const both = combine({ shop: defined(), blog: reducer }, main && { main })
  const one = program.machine === 'reducer' ? reducer : defined()
  const isNamed = (part: Part): boolean => isCombined(program) && part !== main
  const parts = new WeakMap<Node, Record<Part, unknown>>()
  function partOf(node: Node, part: Part): PlainPart<OnePart> {
    if (!isCombined(program)) return node
    if (!parts.has(node)) parts.set(node, partsOf(node, both))
    return parts.get(node)![part] as PlainPart<OnePart>
  }
  return {
    machine: (isCombined(program) ? both : one) as unknown as OnePart,
    count,
    partOf,
    /** For the calls that only a whole node has. */
    wrap: <T>(part: Part, value: T): T => (isNamed(part) ? ([part, value] as T) : value),
  }
}
