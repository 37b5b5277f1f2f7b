import { ConfigError } from '../../lib/errors.ts'
import { copyState } from '../engine/machine/copyState.ts'
import { reducerOf, type Reducer } from '../engine/machine/reducer.ts'
import type { Machine } from '../machine.ts'
import { piecesOf, restorePiece } from './snapshots.ts'
import type { Combined, CombineOptions, Part, Parts, States } from './types.ts'

/**
 * Makes one machine of several reducers. Each part has its own state, commands, queries, snapshot and fingerprint.
 *
 * ```ts
 * const node = raft({ id: 'a', machine: combine({ accounts, flags }) })
 * await node.apply(['flags', { checkout: 'new' }])
 * ```
 *
 * A command for an unknown part fails, and changes nothing. Throws `ConfigError` for an invalid part or option.
 */
export function combine<P extends Parts, M extends keyof P & string = never>(
  parts: P,
  options: CombineOptions<P, M> = {},
): Combined<P, NoInfer<M>> {
  const { main } = options
  checkParts(parts, main)
  const routeOf = createRouter(parts, main)
  const machine: Machine<States, unknown, unknown, unknown, unknown> = {
    initial: main === undefined ? {} : { [main]: parts[main]!.initial },
    apply(states, command, context) {
      const { name, part, reduce, unwrap } = routeOf(command)
      const state = name in states ? states[name] : copyState(part.initial)
      const [next, result] = reduce(state, unwrap(command), context)
      return [withState(states, name, next), result]
    },
    query(states, query) {
      const { name, part, unwrap } = routeOf(query)
      if (part.query === undefined) throw new TypeError(`the part "${name}" has no query function`)
      return part.query(name in states ? states[name] : part.initial, unwrap(query))
    },
    fingerprint: (states) => fingerprintOf(parts, main, states),
    snapshot: (states) => piecesOf(parts, main, states),
    restore: (states, piece) => restorePiece(parts, main, states, piece),
  }
  return { ...machine, parts, main } as Combined<P, M>
}

function withState(states: States, name: string, state: unknown): States {
  if (Object.is(states[name], state) && name in states) return states
  // A computed key inside the literal is several times slower.
  const copy = { ...states }
  copy[name] = state
  return copy
}

interface Route {
  readonly name: string
  readonly part: Part
  readonly reduce: Reducer<unknown, unknown, unknown>
  /** Returns a command or query without the name. */
  readonly unwrap: (value: unknown) => unknown
}

/** Returns a function that finds the part for a command or a query. */
function createRouter(parts: Parts, main: string | undefined): (value: unknown) => Route {
  const routes = Object.entries(parts).map(([name, part]): Route => ({
    name,
    part,
    reduce: reducerOf(part),
    unwrap: name === main ? (value) => value : (value) => (value as readonly unknown[])[1],
  }))
  const fallback = routes.find(({ name }) => name === main)
  const named = new Map<unknown, Route>(routes.map((route) => [route.name, route]))
  named.delete(main)
  return (value) => {
    const name: unknown = Array.isArray(value) ? value[0] : undefined
    const route = named.get(name) ?? fallback
    if (route !== undefined) return route
    throw unknownPart(name, routes)
  }
}

function unknownPart(name: unknown, routes: readonly Route[]): TypeError {
  const names = routes.map((route) => route.name).sort()
  const problem = typeof name === 'string' ? `there is no part "${name}"` : 'no part is named'
  return new TypeError(`${problem}: expected [name, value] with one of ${names.join(', ')}`)
}

/** Parts without a state do not count, so that servers with and without a new part agree. */
function fingerprintOf(parts: Parts, main: string | undefined, states: States): number | string {
  const names = Object.keys(states).sort()
  const values = names.map((name) => parts[name]!.fingerprint?.(states[name]) ?? 0)
  if (names.length === 1 && names[0] === main) return values[0]!
  return fnv1a(JSON.stringify([names, values.map(String)]))
}

function fnv1a(text: string): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193)
  return hash >>> 0
}

function checkParts(parts: Parts, main: string | undefined): void {
  const names = Object.keys(Object(parts) as object)
  if (names.length === 0 || Array.isArray(parts)) {
    throw new ConfigError('parts', parts, 'reducers by name, such as { accounts, flags }')
  }
  for (const name of names) {
    const part = Object(parts[name]) as Partial<Part>
    if (typeof part.apply !== 'function' || !('initial' in part)) {
      const expected = 'a reducer, with `initial` and `apply`; a durable machine cannot be a part'
      throw new ConfigError(`parts.${name}`, parts[name], expected)
    }
    if (name in Object.prototype) {
      throw new ConfigError('the name of a part', name, 'no property of Object.prototype')
    }
  }
  if (main !== undefined && !names.includes(main)) {
    throw new ConfigError('main', main, `one of ${names.join(', ')}`)
  }
}
