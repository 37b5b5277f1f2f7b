// Keeps the commands of coordination from a machine without it, whose `apply` might store them as its own.

import {
  catchError,
  concatMap,
  defer,
  lastValueFrom,
  map,
  of,
  throwError,
  type Observable,
} from 'rxjs'
import { ConfigError, isRaftError, type NodeTools } from 'rxraft'
import { boundaryOf } from 'rxraft/internal'
import { PART, EMPTY_CLOCK, type Clock } from './protocol.ts'

interface Node {
  readonly submit: unknown
  readonly tools?: Pick<NodeTools, 'askMachine'>
}

type Target = Node | { query(query: unknown, options: { timeout: number }): Observable<unknown> }

/** A node's wrappers share its tools, and those of a client its boundary. */
const passed = new WeakSet<object>()

const keyOf = (target: Target): object | undefined =>
  'submit' in target ? target.tools?.askMachine : boundaryOf(target)

/** A mock has no machine to ask. */
function isChecked(target: Target): boolean {
  const key = keyOf(target)
  return key === undefined || passed.has(key)
}

/** Emits if the machine has coordination, and otherwise errors with `ConfigError`. */
export function checkMachine(target: Target, options = { timeout: Infinity }): Observable<unknown> {
  if (isChecked(target)) return of(true)
  return defer(() => ask(target, options)).pipe(
    map((answer) => typeof (answer as Partial<Clock> | null | undefined)?.ticks === 'number'),
    catchError((error: unknown) => {
      if (isOfMachine(error)) return of(false)
      // A server that checks its clients' requests may not allow the query. It checks their commands too.
      return isRaftError(error) && error.code === 'rejected' ? of(true) : throwError(() => error)
    }),
    map((hasCoordination) => {
      // A stopped or failed node refuses each call in the same way.
      if (!hasCoordination) throw boundaryOf(target)?.refusal({}) ?? missingPart()
      return passed.add(keyOf(target)!)
    }),
  )
}

/** Makes a call once the machine has passed `checkMachine`. */
export const ifCoordinating = <T>(
  target: Target,
  options: { timeout: number },
  call: () => Observable<T>,
): Observable<T> =>
  isChecked(target) ? call() : checkMachine(target, options).pipe(concatMap(call))

/**
 * Rejects with `ConfigError` if the machine of a node lacks coordination. It needs no cluster.
 * For rxraft's own entry points: it may change in any release.
 */
export async function checkCoordination(node: Node): Promise<void> {
  await lastValueFrom(checkMachine(node))
}

const ask = (target: Target, options: { timeout: number }): Observable<unknown> =>
  'submit' in target
    ? target.tools!.askMachine([PART, EMPTY_CLOCK])
    : boundaryOf(target)!.inner(target, 'query')([PART, EMPTY_CLOCK], options)

/** What a `query` throws, as its node or a client shows it. Other errors say nothing about the machine. */
const MACHINE_CODES: readonly unknown[] = ['error', 'sql', 'config']

const isOfMachine = (error: unknown): boolean =>
  !isRaftError(error) || MACHINE_CODES.includes('kind' in error ? error.kind : error.code)

const missingPart = (): ConfigError =>
  new ConfigError(
    "the machine's part coordination",
    undefined,
    "there: use combine({ app, ...coordination }, { main: 'app' })",
  )
