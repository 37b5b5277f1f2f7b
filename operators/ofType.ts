import { filter, type OperatorFunction } from 'rxjs'
import { typeOf } from '../lib/support/commandRules.ts'

/** The types of the commands in the commits `E`. */
export type TypeIn<E> = E extends { readonly command: infer C }
  ? unknown extends C
    ? string
    : C extends { readonly type: infer K extends string }
      ? K
      : never
  : never

type Having<C, K> = unknown extends C
  ? { readonly type: K }
  : C extends { readonly type: infer Own }
    ? [K & Own] extends [never]
      ? never
      : C
    : never

/** The commits among `E` whose command has one of the types `K`, and has succeeded. */
export type CommitOfType<E, K> = E extends { readonly ok: false }
  ? never
  : E extends { readonly command: infer C }
    ? [Having<C, K>] extends [never]
      ? never
      : [C] extends [Having<C, K>]
        ? E
        : Omit<E, 'command'> & { readonly command: Having<C, K> }
    : never

/**
 * Whether a commit has succeeded, and its command has one of these types. Narrows the command and the result.
 *
 * ```ts
 * node.consume('mailer', (it) => hasType(it, 'deposit') && send(it.command.to), { after: 0 })
 * ```
 */
export function hasType<E extends object, K extends TypeIn<E>>(
  commit: E,
  ...types: readonly [K, ...K[]]
): commit is E & CommitOfType<E, K> {
  const { ok, command } = commit as { readonly ok?: boolean; readonly command?: unknown }
  return ok !== false && (types as readonly unknown[]).includes(typeOf(command))
}

/**
 * Keeps the commits that have succeeded, and whose command has one of these types. Narrows the command and the result.
 * The resets of `follow` pass too, because a projection is wrong without them.
 *
 * ```
 * node.commits$          -d-w-x-d-     x is a deposit that failed
 * ofType('deposit')      -d-----d-
 * ```
 */
export function ofType<E extends object, K extends TypeIn<E>>(
  ...types: readonly [K, ...K[]]
): OperatorFunction<E, CommitOfType<E, K> | Extract<E, { readonly type: 'reset' }>> {
  const isKept = (event: E): boolean => typeOf(event) === 'reset' || hasType(event, ...types)
  return filter(isKept) as OperatorFunction<E, never>
}
