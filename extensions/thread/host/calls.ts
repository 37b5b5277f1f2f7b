import { map, Observable } from 'rxjs'
import type { LeaveOptions, ReplicaNode } from 'rxraft/replica'
import { ENCODED } from '../../../lib/support/relayed.ts'
import type { ApplyOptions, ProposeOptions } from '../../../lib/types/node.ts'
import { ON_PAUSE } from '../../replica/leaveInSteps.ts'
import type { Recode } from '../link/shapes.ts'

export type AnyReplica = ReplicaNode<unknown, unknown, unknown, unknown>

/** Emits what `run` reports, and then its result. Unsubscribing aborts the signal. */
export const abortable = (
  run: (signal: AbortSignal, report: (value: unknown) => void) => Promise<unknown>,
): Observable<unknown> =>
  new Observable((subscriber) => {
    const controller = new AbortController()
    run(controller.signal, (value) => subscriber.next(value)).then(
      (result) => (subscriber.next(result), subscriber.complete()),
      (error: unknown) => subscriber.error(error),
    )
    return () => controller.abort()
  })

/** The calls that take a command, a signal or a callback. */
export function callsOf(node: AnyReplica, decode: (sent: Uint8Array) => unknown, recode: Recode) {
  const proposals = new Map<number, Observable<object>>()
  return {
    apply: (sent: Uint8Array, timeout?: number) =>
      node.apply(decode(sent), { timeout, [ENCODED]: sent } as ApplyOptions),

    /** Emits the index and the term of each `onQueued`, and then the result alone. */
    watchApply: (sent: Uint8Array, timeout?: number) =>
      abortable(async (signal, report) => [
        await node.apply(decode(sent), {
          ...(timeout !== undefined && { timeout }),
          signal,
          onQueued: (index, term) => report([index, term]),
        }),
      ]),

    /** All subscriptions of one proposal share its Observable, so that the command is applied once. */
    propose(key: number, sent: Uint8Array, options: ProposeOptions) {
      if (!proposals.has(key)) proposals.set(key, node.propose(decode(sent), options))
      return proposals.get(key)!.pipe(map(recode))
    },
    forget: (key: number) => proposals.delete(key),

    ready: () => abortable((signal) => node.ready({ signal })),

    /** Emits `true` when the pause begins. */
    leave: (options: LeaveOptions, pauses: boolean) =>
      abortable((_, report) =>
        node.leave({ ...options, ...(pauses && { [ON_PAUSE]: () => report(true) }) }),
      ),
  }
}
