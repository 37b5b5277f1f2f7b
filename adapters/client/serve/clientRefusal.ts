import type { RefusalReason } from '../../../lib/types/toolTypes.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import { refusalFrame, type RefusalCode } from '../protocol/refusals.ts'

/** What each reason means for the client. */
const CODES: Readonly<Record<RefusalReason, RefusalCode>> = {
  login: 'peer-refused',
  origin: 'peer-refused',
  insecure: 'peer-refused',
  full: 'accept-failed',
  checkFailed: 'peer-unreachable',
  unavailable: 'peer-unreachable',
  handshake: 'peer-unreachable',
}

interface Details extends ErrorOptions {
  /** The problem and its remedy, for the log of the node. */
  readonly advice?: string
  /** What the client learns. Default: the message. */
  readonly shown?: string
  /** Such a client would show the code as text. */
  readonly isForOldClient?: boolean
}

/** Why a server does not take a client. */
export class ClientRefusal extends ConnectionFailure {
  readonly advice: string | undefined

  constructor(
    readonly reason: RefusalReason,
    message: string,
    private readonly details: Details = {},
  ) {
    super('peer-refused', message, details)
    this.advice = details.advice
  }

  /** The frame that tells the client. */
  get frame(): Uint8Array {
    const { shown = this.message, isForOldClient } = this.details
    return refusalFrame(shown, isForOldClient ? undefined : CODES[this.reason])
  }
}
