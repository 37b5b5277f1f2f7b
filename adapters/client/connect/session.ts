import type { Index, Term } from '../../../lib/protocol/types.ts'
import { SessionWindow } from '../../../lib/protocol/requests/sessionWindow.ts'
import type { SessionHeader } from './connectionTypes.ts'

/**
 * Commands without a known result in one session, at most. Beyond that, the oldest that nobody waits for
 * expire.
 */
const MAX_OUTSTANDING = 16_384

/** The session in which servers recognise this client's commands (docs/guide/commands.md#retries-and-timeouts). */
export class ClientSession extends SessionWindow implements SessionHeader {
  /** A server has refused a command for that reason. */
  hasExpired = false

  constructor(
    readonly index: Index,
    readonly term: Term,
  ) {
    super(MAX_OUTSTANDING)
  }
}
