import { refuse, type HttpReply } from './replies.ts'
import type { RequestContext } from './requestContext.ts'

type Handled = HttpReply | undefined | Promise<HttpReply | undefined>

/** Handles a request. Returns nothing if it writes the response itself. */
export type Handler = (call: RequestContext) => Handled

/** Handlers by path and HTTP method. A path such as `/members/` also takes everything below it. */
export type Routes = Readonly<Record<string, ReadonlyMap<string, Handler>>>

type Methods<S> = Readonly<Record<string, (services: S, call: RequestContext) => Handled>>

/** Gives the handlers of some paths their services. */
export function routesOf<S>(services: S, paths: Readonly<Record<string, Methods<S>>>): Routes {
  // `HEAD` has the handler of `GET`. Node.js leaves out the body.
  const bind = ({ GET, ...others }: Methods<S>) =>
    Object.entries({ ...(GET && { GET, HEAD: GET }), ...others }).map(
      ([method, handle]): [string, Handler] => [method, (call) => handle(services, call)],
    )
  return Object.fromEntries(
    Object.entries(paths).map(([path, methods]) => [path, new Map(bind(methods))]),
  )
}

function startOf(routes: Routes, path: string): string {
  const folder = path.slice(0, path.indexOf('/', 1) + 1)
  return Object.hasOwn(routes, folder) ? folder : path
}

export const hasRoute = (routes: Routes, path: string): boolean =>
  Object.hasOwn(routes, startOf(routes, path))

interface Found {
  readonly handler: Handler
  /** Key or server id at the end of the path, not decoded. */
  readonly rest: string
}

/** Finds the handler for a method and a path. */
export function findRoute(routes: Routes, method: string, path: string): Found {
  const start = startOf(routes, path)
  if (!Object.hasOwn(routes, start)) throw refuse(404, 'unknown-path', `unknown path ${path}`)
  const route = routes[start]!
  const handler = route.get(method)
  if (handler !== undefined) return { handler, rest: path.slice(start.length) }
  const allow = [...route.keys()].join(', ')
  const message = `${method} is not allowed here: use ${allow}`
  throw refuse(405, 'method-not-allowed', message, { headers: { allow } })
}
