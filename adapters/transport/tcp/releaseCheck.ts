import { OLDEST_PEER_LEVEL } from '../../../lib/protocol/additions/levels/levels.ts'
import { isNote, readNote } from '../../../lib/protocol/additions/notes/notes.ts'
import type { Message } from '../../../lib/protocol/messages.ts'
import { showId, type ConnectionFailure } from '../../net/failure.ts'
import { refusal } from '../../net/handshake.ts'
import { tooOld } from '../../net/oldRelease.ts'
import { hasFeatures } from './features.ts'

/**
 * Refuses a peer that proves a release before 0.9: by its hello, or by the level in its first question or report.
 * The verdict holds for one incarnation, so an upgraded peer gets in at once.
 */
export class ReleaseCheck {
  #judged: { readonly incarnation: string; readonly isOld: boolean } | undefined

  constructor(private readonly peer: string) {}

  /** Throws `ConnectionFailure`. */
  checkHello(incarnation: string): void {
    const isKnownOld = this.#judged?.incarnation === incarnation && this.#judged.isOld
    if (isKnownOld || !hasFeatures(incarnation)) throw this.#refusal()
  }

  refusalOf(incarnation: string, message: Message): ConnectionFailure | undefined {
    if (this.#judged?.incarnation !== incarnation && isNote(message)) {
      const note = readNote(message)
      if (note?.type === 'question' || note?.type === 'report')
        this.#judged = { incarnation, isOld: note.level < OLDEST_PEER_LEVEL }
    }
    return this.#judged?.isOld && this.#judged.incarnation === incarnation
      ? this.#refusal()
      : undefined
  }

  #refusal(): ConnectionFailure {
    return refusal(tooOld(showId(this.peer), '0.7'))
  }
}
