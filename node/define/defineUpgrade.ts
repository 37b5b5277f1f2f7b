import { ConfigError } from '../../lib/protocol/errors.ts'
import { derived } from '../machines/manifests/components.ts'
import { machineAt, shapeOf, type Shape } from '../machines/reducer/shapes.ts'
import { checkNames } from '../../lib/options/names.ts'
import { rulesOf, type CommandRule } from '../../lib/support/commandRules.ts'
import type { Call } from '../../lib/types/calls.ts'
import type { ApplyContext, Machine } from '../../lib/types/machine.ts'
import { applyOf, commandTable, lastSince, queryOf, queryTable } from './handlers.ts'
import type {
  AnyClock,
  AnyResult,
  Calls,
  ContextWith,
  DefinedMachine,
  Merged,
  NameOf,
  QueryHandlers,
  ReducerCalls,
  ReducerHandlers,
  SchemasIn,
  StateOptions,
} from './types.ts'

/** What `defineUpgrade` takes. Write `upgrade` before the handlers: TypeScript infers their state from it. */
export interface UpgradeDefinition<
  Old,
  New,
  Commands,
  Queries,
  HasClock,
  HadClock = false,
> extends StateOptions<NoInfer<New>, HasClock> {
  /** The version that brings the new state. It is above that of the previous machine. */
  readonly version: number
  /** Turns the last state of the previous machine into the new one: see `Machine.upgrade`. */
  readonly upgrade: (state: Old, context: ContextWith<NoInfer<AnyClock<HasClock, HadClock>>>) => New
  /** A handler for each earlier command, which keeps its fields and its schema, and those of new commands. */
  readonly commands: Commands
  /** A handler for each earlier query, and those of new queries. */
  readonly queries?: Queries
  /** The state with which `restore` begins. Required with `restore`. */
  readonly empty?: NoInfer<New>
}

type EarlierQueries<S, Q extends Call, Returns> = {
  readonly [K in NameOf<Q>]: (state: S, query: Extract<Q['input'], { readonly type: K }>) => Returns
}

/**
 * Adds a version whose state has another type. The previous machine serves until that version is in force, and replays
 * the entries before it.
 *
 * ```ts
 * const counter = defineUpgrade(first, {
 *   version: 1,
 *   upgrade: (sum) => ({ sum, count: 0 }),
 *   commands: { add: ({ sum, count }, { by }) => [{ sum: sum + by, count: count + 1 }, 'added'] },
 *   queries: { sum: ({ sum }) => sum },
 * })
 * ```
 *
 * Throws `ConfigError` for an invalid option, and if an earlier command or query has no handler.
 */
export function defineUpgrade<
  S,
  C extends Call,
  Q extends Call,
  Old,
  New,
  Schemas,
  H extends ReducerHandlers<New, AnyClock<HasClock, HadClock>, NoInfer<R>, SchemasIn<H>, C>,
  R extends AnyResult,
  Queries = Record<never, never>,
  HasClock extends boolean = false,
  HadClock = boolean,
>(
  previous: DefinedMachine<S, C, Q, Old, HadClock>,
  options: UpgradeDefinition<
    NoInfer<Old>,
    New,
    H &
      ReducerHandlers<
        NoInfer<New>,
        NoInfer<AnyClock<HasClock, HadClock>>,
        NoInfer<R>,
        Schemas,
        NoInfer<C>
      > &
      NoInfer<Readonly<Record<NameOf<C>, unknown>>>,
    Queries &
      QueryHandlers<NoInfer<New>, NoInfer<R>> &
      EarlierQueries<NoInfer<New>, NoInfer<Q>, NoInfer<R>>,
    HasClock,
    HadClock
  >,
): DefinedMachine<
  S | New,
  Merged<C, ReducerCalls<H>>,
  Merged<Q, Calls<Queries>>,
  New,
  AnyClock<HasClock, HadClock>
>
export function defineUpgrade(given: object, options: object): object {
  checkNames('defineUpgrade', options)
  const [previous, next] = [given as Previous, Object(options) as Next]
  const earlier = checkUpgrade(previous, next)
  const { version, snapshot, restore } = next
  const commands = commandTable(next.commands, version)
  const queries = queryTable(next.queries)
  checkKept(earlier, commands, previous.queryTypes, queries)
  const apply = applyOf(commands)
  // The node asks once whether a machine has fingerprints, so all versions have them or none.
  const blank = (next.fingerprint ?? previous.fingerprint) && derived(() => 0)
  const shapeAt = (inForce: number): Shape => {
    if (inForce >= version) return restore === undefined ? {} : { initial: next.empty }
    const shape = shapeOf(machineAt(previous, inForce))
    return { ...shape, fingerprint: shape.fingerprint ?? blank }
  }
  return {
    initial: previous.initial,
    version: Math.max(version, lastSince(commands)),
    clock: previous.clock === true || (next.clock ?? false),
    apply: (state: unknown, command: unknown, context: ApplyContext) =>
      (context.version ?? 0) < version
        ? previous.apply(state, command, context)
        : apply(state, command, context),
    upgrade: (state: unknown, to: number, context: ApplyContext) => {
      if (to === version) return next.upgrade(state, context)
      const isEarlier = to <= (previous.version ?? 0)
      return isEarlier && previous.upgrade ? previous.upgrade(state, to, context) : state
    },
    query: queryOf(queries),
    fingerprint: next.fingerprint ?? blank,
    snapshot,
    restore,
    shapeAt,
    commandRules: { types: new Map([...commands, ...earlier]) },
    queryTypes: [...queries.keys()],
  }
}

type Previous = Machine<unknown, unknown, unknown> & { readonly queryTypes: readonly string[] }
type Next = UpgradeDefinition<unknown, unknown, unknown, unknown, boolean>
type Rules = ReadonlyMap<unknown, CommandRule>

/** Returns the rules of the earlier commands. */
function checkUpgrade(previous: Previous, next: Next): Rules {
  const earlier = rulesOf(Object(previous) as object)?.types
  if (earlier === undefined || previous.queryTypes === undefined)
    throw new ConfigError('previous', previous, 'a machine of defineMachine or defineUpgrade')
  const least = (previous.version ?? 0) + 1
  if (!Number.isSafeInteger(next.version) || next.version < least) {
    const expected = `a whole number from ${least} on, above that of the previous machine`
    throw new ConfigError('version', next.version, expected)
  }
  if (typeof next.upgrade !== 'function')
    throw new ConfigError('upgrade', next.upgrade, 'a function from the old state to the new one')
  if (next.restore !== undefined && !('empty' in next))
    throw new ConfigError('empty', undefined, 'the state with which `restore` begins')
  for (const [type, handler] of Object.entries(Object(next.commands) as object)) {
    if (!earlier.has(type) || typeof handler === 'function') continue
    const expected =
      'a function: `since` and `schema` stay with the version that brought the command'
    throw new ConfigError(`commands.${type}`, handler, expected)
  }
  return earlier
}

/** A caller cannot know on which side of the upgrade its call lands. */
function checkKept(
  earlier: Rules,
  commands: Rules,
  queryTypes: readonly string[],
  queries: ReadonlyMap<string, unknown>,
): void {
  const [missing] = [
    ...[...earlier.values()].flatMap(({ type }) => (commands.has(type) ? [] : `commands.${type}`)),
    ...queryTypes.flatMap((type) => (queries.has(type) ? [] : `queries.${type}`)),
  ]
  if (missing !== undefined)
    throw new ConfigError(missing, undefined, 'a handler for the new state. To end its use, throw')
}
