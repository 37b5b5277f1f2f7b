import type { ModulesContainer } from '@nestjs/core'
import { ConfigError } from 'rxraft'
import { declarationsOf, type Declaration } from './decorators.ts'

/** A decorated method of a provider or a controller. */
export type Handler = Declaration & {
  /** Such as `Reports.send`. */
  readonly place: string
  readonly call: (input: unknown) => unknown
}

/** Finds the handlers of an application. Throws `ConfigError` for one that would not run as its author expects. */
export function discover(modules: ModulesContainer): Handler[] {
  const wrappers = [...modules.values()].flatMap(({ providers, controllers }) => [
    ...providers.values(),
    ...controllers.values(),
  ])
  // Several tokens may lead to one instance.
  const instances = new Map(wrappers.map((wrapper) => [wrapper.instance, wrapper]))
  const handlers = [...instances].flatMap(([instance, wrapper]) => {
    if (typeof instance !== 'object' || instance === null) return []
    const isSingleton = wrapper.isDependencyTreeStatic() && !wrapper.isTransient
    return declarationsOf(instance).map((it) => handlerOf(instance, it, isSingleton))
  })
  for (const handler of handlers) checkUnique(handler, handlers)
  return handlers
}

function handlerOf(instance: object, declaration: Declaration, isSingleton: boolean): Handler {
  const { kind, method } = declaration
  const place = `${instance.constructor.name}.${String(method)}`
  if (!isSingleton)
    throw new ConfigError(
      `the scope of @${kind} ${place}`,
      'request or transient',
      'the default, also in all that the class injects: get scoped providers with moduleRef.resolve()',
    )
  const methods = instance as Record<typeof method, Handler['call']>
  return { ...declaration, place, call: (input) => methods[method]!(input) }
}

/** Two methods with one name would each get only some of the work. */
function checkUnique(handler: Handler, all: readonly Handler[]): void {
  const { kind, name, place } = handler
  const first = all.find((other) => other.kind === kind && other.name === name)!
  if (first === handler) return
  const expected =
    first.place === place
      ? 'in use once: list the class in the providers of one module only'
      : `another than that of ${first.place}`
  throw new ConfigError(`the name of @${kind} ${place}`, name, expected)
}
