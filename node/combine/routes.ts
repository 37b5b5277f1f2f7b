/** Leads commands and queries to one part. */
export interface Route {
  readonly name: string
  /** The part gets commands from this version on. */
  readonly since: number
}

import { quotable } from '../../lib/protocol/support/withoutValues.ts'
/** Returns a function that takes the name off a command or query. */
export const unwrapperFor = (
  name: string,
  main: string | undefined,
): ((value: unknown) => unknown) =>
  name === main ? (value) => value : (value) => (value as readonly unknown[])[1]

/** Finds the part for a command or a query. Before `since` it acts exactly as a release without that part does. */
export function createRouter<T extends Route>(
  routes: readonly T[],
  main?: string,
): (value: unknown, version: number) => T {
  const fallback = routes.find(({ name }) => name === main)
  const named = new Map<unknown, T>(routes.map((route) => [route.name, route]))
  return (value, version) => {
    const name: unknown = Array.isArray(value) ? value[0] : undefined
    const route = named.get(name)
    if (route !== undefined && route.since <= version) return route
    if (fallback !== undefined) return fallback
    throw unknownPart(
      name,
      routes.filter(({ since }) => since <= version),
    )
  }
}

function unknownPart(name: unknown, routes: readonly Route[]): TypeError {
  const names = routes.map((route) => route.name).sort()
  const expected = `expected [name, value] with one of ${names.join(', ')}`
  if (typeof name !== 'string') return quotable(new TypeError(`no part is named: ${expected}`))
  return quotable(
    new TypeError(
      `there is no part "${name}": ${expected}. A new part needs node.promises.upgrade()`,
    ),
  )
}

/** Finds the service that a command calls. */
export function serviceOf<T extends Route>(
  services: readonly T[],
  name: string,
  version: number,
): T {
  const route = services.find((service) => service.name === name)
  if (route === undefined) throw new TypeError(`there is no service "${name}": add it to combine()`)
  if (route.since <= version) return route
  throw new TypeError(
    `"${name}" begins with version ${route.since}, and this entry has version ${version}: check context.version`,
  )
}

export const noQuery = (name: string): TypeError =>
  new TypeError(`the part "${name}" has no query function`)
