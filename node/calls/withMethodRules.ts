import { last, map, throwError, type Observable, type SchedulerLike } from 'rxjs'
import { Stopped } from '../../lib/protocol/errors.ts'
import type { Millis } from '../../lib/protocol/types.ts'
import type { Reporting } from '../notices/notices.ts'
import { checkNames } from '../../lib/options/names.ts'
import { answerOf, readOf } from '../../lib/support/answerOf.ts'
import { AwaitWatch } from '../../lib/support/awaitWatch.ts'
import type { Deadlines } from '../../lib/support/deadlines.ts'
import { METHODS, type MethodName, type MethodRow } from '../../lib/support/methods.ts'
import { paceRetries } from '../../lib/support/paceRetries.ts'
import { isInProduction } from '../../lib/support/production.ts'
import type { RaftNode, SubmitObserver } from '../../lib/types/node.ts'
import type { Work } from './work.ts'

interface Context extends Reporting {
  readonly core: { readonly deadlines: Deadlines; readonly ending$: Observable<void> }
  readonly settings: {
    readonly strict?: boolean | undefined
    readonly heartbeat: Millis
    readonly scheduler: SchedulerLike
  }
  readonly work: Work
  readonly isRefusing: () => boolean
}

/** No method has more arguments, and a rest parameter would cost each command an array. */
type Method<T = unknown> = (a?: unknown, b?: unknown, c?: unknown) => T
type Cold = Method<Observable<never>>

/** The one wrapper of a node: makes each method follow its row of `METHODS`, and adds `read` and `promises`. */
export function withMethodRules<C, R, Q, A, S>(
  bare: RaftNode<C, R, Q, A, S>,
  context: Context,
): RaftNode<C, R, Q, A, S> {
  const { strict, heartbeat, scheduler } = context.settings
  const watch = (strict ?? !isInProduction()) ? watchAwaits(context) : undefined
  const own = bare as Record<MethodName, Method>
  const members: Record<string, unknown> = {}
  const promises: Record<string, Method> = {}
  for (const [name, row] of Object.entries(METHODS) as [MethodName, MethodRow][]) {
    const method = checked(name, row, duringStop(row, own[name], context), strict) as Cold
    const { promise, instead = promise && `await node.promises.${name}() instead` } = row
    if (promise)
      promises[name] = (a, b, c) => answerOf(() => method(a, b, c).pipe(last(), map(promise)))
    if (name === 'query') members.read = readOf(method)
    const paced: Cold =
      promise || name === 'query'
        ? (a, b, c) => paceRetries(method(a, b, c), heartbeat, scheduler)
        : method
    members[name] = watch && instead ? watch.watch(`node.${name}`, instead, paced) : paced
  }
  return { ...bare, ...members, ...{ promises } }
}

function checked(name: MethodName, row: MethodRow, method: Method, isStrict?: boolean): Method {
  if (row.options === undefined) return method
  const [at] = row.options
  const call = `node.${name}` as const
  return (a, b, c) => {
    const options = at === 0 ? a : at === 1 ? b : c
    if (options !== undefined) checkNames(call, options as object, isStrict)
    return method(a, b, c)
  }
}

function duringStop({ stop }: MethodRow, method: Method, { work, isRefusing }: Context): Method {
  const refusal = (): Stopped => new Stopped('none')
  switch (stop) {
    case 'serves':
      return method
    case 'delays':
      return (a, b, c) => work.afterHandlers((method as Cold)(a, b, c))
    case 'rejects':
      return (a, b, c) => (isRefusing() ? Promise.reject(refusal()) : method(a, b, c))
    case 'errors':
      return (a, b, c) => (isRefusing() ? throwError(refusal) : method(a, b, c))
    case 'fails':
      return (a, b, c) =>
        isRefusing() ? (b as SubmitObserver<never>).failed(refusal()) : method(a, b, c)
  }
}

/** In development, warns of a cold call that is awaited. */
function watchAwaits({ core, notices }: Context): AwaitWatch {
  const watch = new AwaitWatch(core.deadlines, (text) => notices.report('never-subscribed', text))
  core.ending$.subscribe(() => watch.stop())
  return watch
}
