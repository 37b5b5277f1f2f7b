import { catchError, defer, from, of, tap, type Observable } from 'rxjs'
import { messageOf } from '../../../lib/protocol/errors.ts'
import { isPending } from '../../../lib/support/commandRules.ts'
import type { Awaitable } from '../../../lib/types/durableMachine.ts'
import { ClientRefusal } from './clientRefusal.ts'

/** Asks the application's functions during one handshake. */
export class RequestChecks {
  /** The name of the function that has not answered yet. */
  pending: string | undefined

  constructor(private readonly report: (message: string) => void) {}

  /** Errors with `ClientRefusal` if the function throws. */
  ask<T>(name: string, check: () => Awaitable<T>): Observable<T> {
    return defer(() => {
      const answer = check()
      if (!isPending(answer)) return of(answer)
      this.pending = name
      const late = `${name} had not answered when the handshake ended: make it faster, or raise helloTimeout on server and client`
      const unsubscribe = (): void => {
        if (this.pending === name) this.report(late)
      }
      return from(answer).pipe(tap({ next: () => (this.pending = undefined), unsubscribe }))
    }).pipe(
      catchError((cause: unknown) => {
        const message = `${name} threw an error, which closes the connection: ${messageOf(cause)}`
        this.report(message)
        const shown = `${name} threw an error: see the log of the server`
        throw new ClientRefusal('checkFailed', message, { shown, cause })
      }),
    )
  }
}
