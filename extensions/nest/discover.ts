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
  const instances = new Map(wrappers.map((wrapper) => [instanceOf(wrapper), wrapper]))
  const handlers = [...instances].flatMap(([instance, wrapper]) => {
    if (instance === undefined) return []
    return declarationsOf(instance).map((it) => handlerOf(instance, it, isSingleton(wrapper)))
  })
  for (const handler of handlers) checkUnique(handler, handlers)
  const [stray] = strays(modules, handlers)
  if (stray !== undefined) throw stray
  return handlers
}

/** The errors for decorated methods beside these, such as those of a guard or of a module that was loaded lazily. */
export function strays(modules: ModulesContainer, handlers: readonly Handler[]): ConfigError[] {
  const instances = [...modules.values()]
    .flatMap((it) => [it.providers, it.controllers, it.injectables, it.middlewares])
    .flatMap((wrappers) => [...wrappers.values()].map(instanceOf))
    .filter((instance) => instance !== undefined)
  return instances.flatMap((instance) =>
    declarationsOf(instance)
      .filter(({ kind, name }) => !handlers.some((it) => it.kind === kind && it.name === name))
      .map(
        ({ kind, method }) =>
          new ConfigError(
            `the class of @${kind} ${placeOf(instance, method)}`,
            instance.constructor.name,
            'among the providers of a module that is loaded at the start, or the method never runs',
          ),
      ),
  )
}

type Wrapper = NonNullable<
  ReturnType<NonNullable<ReturnType<ModulesContainer['get']>>['providers']['get']>
>

export const isSingleton = (wrapper: Wrapper): boolean =>
  wrapper.isDependencyTreeStatic() && !wrapper.isTransient

/** A scoped factory has made nothing yet, so only its token can name the class. */
function instanceOf(wrapper: Wrapper): object | undefined {
  const { instance, token } = wrapper
  if (typeof instance === 'object' && instance !== null) return instance
  return typeof token === 'function' && !isSingleton(wrapper)
    ? (token.prototype as object)
    : undefined
}

const placeOf = (instance: object, method: string | symbol): string =>
  `${instance.constructor.name}.${String(method)}`

function handlerOf(instance: object, declaration: Declaration, isSingleton: boolean): Handler {
  const { kind, method } = declaration
  const place = placeOf(instance, method)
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
