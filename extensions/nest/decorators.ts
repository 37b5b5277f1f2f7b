import { ConfigError, type ConsumeOptions } from 'rxraft'
import type { RunOptions, ScheduleOptions, WorkOptions } from 'rxraft/coordination'
import { checkConsumerStart } from 'rxraft/internal'

/** Options of `@Schedule`: those of `schedule()`, such as `timeZone`, and those of its `run`, such as `attempts`. */
export type ScheduledOptions = ScheduleOptions & RunOptions

/** Options of `@Consumer`: those of `node.consume`, and the part. */
export interface ConsumerOptions extends ConsumeOptions {
  /** The part of a combined machine whose commands the method gets. Default: its `main`. */
  readonly part?: string
}

type Declared = { readonly name: string } & (
  | { readonly kind: 'Schedule'; readonly expression: string; readonly options: ScheduledOptions }
  | { readonly kind: 'Worker'; readonly options: WorkOptions }
  | { readonly kind: 'Consumer'; readonly options: ConsumerOptions }
)

/** What a decorator says about a method. */
export type Declaration = Declared & { readonly method: string | symbol }

const KEY = 'rxraft:handlers'

/** Those of an instance or a prototype, with the inherited ones. A subclass replaces those of the same method. */
export function declarationsOf(target: object | null): readonly Declaration[] {
  if (target === null) return []
  const own = ownDeclarations(target)
  const inherited = declarationsOf(Reflect.getPrototypeOf(target))
  return [...inherited.filter(({ method }) => own.every((it) => it.method !== method)), ...own]
}

const ownDeclarations = (target: object): readonly Declaration[] =>
  (Reflect.getOwnMetadata(KEY, target) as readonly Declaration[] | undefined) ?? []

/** Marks the prototype, because another decorator may replace the function. */
function mark(declared: Declared): MethodDecorator {
  const { kind, name, options } = declared
  if (typeof name !== 'string' || name === '')
    throw new ConfigError(`the name of @${kind}`, name, `a text, as in @${kind}('mail', …)`)
  if (typeof options !== 'object' || options === null)
    throw new ConfigError(`the options of @${kind}('${name}')`, options, 'an object')
  return (target, method, descriptor) => {
    if (typeof target === 'function' || typeof descriptor?.value !== 'function')
      throw new ConfigError(
        `the target of @${kind}('${name}')`,
        typeof method === 'string' ? method : target,
        'a method that is not static, compiled with experimentalDecorators',
      )
    Reflect.defineMetadata(KEY, [...ownDeclarations(target), { ...declared, method }], target)
  }
}

/**
 * Calls the method in one replica at each time of a cron expression, with the `Firing` and its `Job`. If the method
 * throws or its process dies, the firing runs again, for 3 `attempts` by default.
 *
 * ```ts
 * class Reports {
 *   @Schedule('report', '0 3 * * *', { timeZone: 'Europe/Berlin' })
 *   async send({ due }: Firing) {}
 * }
 * ```
 *
 * The cluster knows the schedule by `name`, so a deploy may rename the class and the method.
 */
export function Schedule(
  name: string,
  expression: string,
  options: ScheduledOptions = {},
): MethodDecorator {
  if (typeof expression !== 'string')
    throw new ConfigError(
      `the expression of @Schedule('${name}')`,
      expression,
      "a text after the name, as in @Schedule('report', '0 3 * * *')",
    )
  return mark({ kind: 'Schedule', name, expression, options })
}

/** Calls the method with each `Job` of a queue, as `queue.work` does. An error leads to a retry. */
export const Worker = (queue: string, options: WorkOptions = {}): MethodDecorator =>
  mark({ kind: 'Worker', name: queue, options })

/** Calls the method on the leader with each commit, in order and at least once, as `node.consume` does. */
export function Consumer(name: string, options: ConsumerOptions): MethodDecorator {
  const decorator = mark({ kind: 'Consumer', name, options: options ?? {} })
  checkConsumerStart(options?.after)
  return decorator
}
