import { filter, map } from 'rxjs'
import { isDurable } from '../options/checks.ts'
import type { RaftNode } from '../types/node.ts'
import type { MachineStreams } from '../types/streams.ts'
import { partStreams } from './partStreams.ts'
import { ownVersion } from './versions.ts'
import type {
  AnyOptions,
  AsReducer,
  CommandOf,
  DatabaseParts,
  Part,
  Parts,
  QueryOf,
  QueryResultOf,
  ResultOf,
  StateOf,
  States,
} from './types.ts'

/** The calls of a node for one part of its machine, with the types of that part. */
export type NodePart<T extends Part> = Pick<
  RaftNode<CommandOf<T>, ResultOf<T>, QueryOf<T>, QueryResultOf<T>>,
  'apply' | 'propose' | 'query' | 'commits$'
> &
  MachineStreams<StateOf<T>, CommandOf<T>, QueryOf<T>, QueryResultOf<T>, ResultOf<T>>

/**
 * Returns `apply`, `propose`, `query` and the streams of a node for each part of its machine. They add and remove the
 * name of the part, and have its exact types.
 *
 * ```ts
 * const { accounts, flags } = partsOf(node, machine)
 * const cents = await accounts.apply({ id: 'ann', cents: 500 })
 * ```
 */
export function partsOf<P extends Parts>(
  node: NodePart<Part>,
  machine: { readonly parts: P; readonly main: keyof P | undefined },
): { readonly [K in keyof P]: NodePart<P[K]> }
/** The same for a database with services. As on its node, `state$` and `select` fail. */
export function partsOf<P extends DatabaseParts>(
  node: NodePart<Part>,
  machine: { readonly parts: P; readonly main: keyof P | undefined },
): { readonly [K in keyof P]: NodePart<AsReducer<P[K]>> }
export function partsOf<P extends Parts>(
  node: NodePart<Part>,
  {
    parts,
    main,
    upgrades,
  }: { readonly parts: P; readonly main: keyof P | undefined } & Pick<AnyOptions, 'upgrades'>,
): { readonly [K in keyof P]: NodePart<P[K]> } {
  const names = Object.keys(parts)
  const ownerOf = (command: unknown) =>
    (Array.isArray(command) ? names.find((name) => name === command[0]) : undefined) ?? main
  const partOf = (name: string): NodePart<Part> => {
    const wrap = (value: unknown) => (name === main ? value : [name, value])
    const unwrap = (value: unknown) => (name === main ? value : (value as readonly unknown[])[1])
    const owns = (command: unknown): boolean => ownerOf(command) === name
    const stateOf = (states: unknown) =>
      name in (states as States) ? (states as States)[name] : parts[name]!.initial
    const own =
      upgrades?.[name] ??
      (isDurable(parts[name]) || parts[name]!.version === undefined ? undefined : [])
    const versionAt = (version: number) =>
      own === undefined ? version : ownVersion({ upgrades: own }, version)
    return {
      ...partStreams(node, { wrap, unwrap, owns, stateOf, versionAt }),
      apply: (command, options) => node.apply(wrap(command), options),
      propose: (command, options) => node.propose(wrap(command), options),
      query: (query, options) => node.query(wrap(query), options),
      commits$: node.commits$.pipe(
        filter(({ command }) => owns(command)),
        map((commit) => ({ ...commit, command: unwrap(commit.command) })),
      ),
    }
  }
  return Object.fromEntries(names.map((name) => [name, partOf(name)])) as {
    readonly [K in keyof P]: NodePart<P[K]>
  }
}
