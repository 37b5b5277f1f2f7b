import { messageOf } from 'rxraft'
import type { Caller } from 'rxraft/client/server'
import { Refusal } from '../../extensions/admin/http/replies.ts'
import type { Identify } from '../../extensions/admin/access/guard.ts'
import { missingRight, type Need } from '../../extensions/admin/access/rights.ts'

/**
 * Says which right a client of `rxraft/kv` lacks for a command or query. `undefined` if it may send
 * it.
 */
export type FindMissingRight = (caller: Caller, need: Need) => string | undefined

/**
 * Checks the rights for each command, so that revoking a token has an effect at once. TCP clients
 * have no request: they have already proved a secret or a certificate.
 */
export const missingRightBy =
  (identify: Identify): FindMissingRight =>
  ({ request }, need) =>
    request && refusalMessage(() => missingRight(identify(request), need))

/** Runs a check, and returns its result or the message of the error that it throws. */
export function refusalMessage(check: () => string | undefined | void): string | undefined {
  try {
    return check() ?? undefined
  } catch (error) {
    if (!(error instanceof Refusal)) return messageOf(error)
    return (JSON.parse(String(error.reply.body)) as { readonly message: string }).message
  }
}
