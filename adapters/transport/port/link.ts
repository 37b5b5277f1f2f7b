import type { MessagePort } from 'node:worker_threads'
import { messageOf } from '../../../lib/protocol/errors.ts'
import type { Envelope } from '../../../lib/protocol/messages.ts'
import type { Notice } from '../../../lib/protocol/storage.ts'
import type { NodeId } from '../../../lib/protocol/types.ts'
import { decodeEnvelope, encodeEnvelope } from '../codec/envelopes.ts'

interface Ends {
  readonly id: NodeId
  readonly peer: NodeId
  /** A port outlives a subscription and keeps what was posted, so each message names its receiver's incarnation. */
  readonly incarnation: string
}

/** What goes through a port. `welcome` answers `hello`. */
type Post =
  | ({ readonly type: 'hello' | 'welcome' } & Ends)
  | { readonly type: 'envelope'; readonly incarnation: string; readonly bytes: Uint8Array }
  | { readonly type: 'bye' }

/** The exchange with one peer, from the constructor to `close`. */
export class Link {
  /** The peer's incarnation, while it listens. */
  #theirs: string | undefined

  constructor(
    readonly port: MessagePort,
    private readonly ends: Ends,
    private readonly emit: (event: Envelope | Notice) => void,
  ) {
    port.on('message', this.#receive).on('close', this.#disconnect)
    this.#post({ type: 'hello', ...ends })
  }

  send(envelope: Envelope): void {
    if (this.#theirs === undefined) return
    try {
      const bytes = encodeEnvelope({ ...envelope, from: this.ends.id })
      this.#post({ type: 'envelope', incarnation: this.#theirs, bytes })
    } catch (error) {
      this.#report('bad-message', messageOf(error))
    }
  }

  close(): void {
    this.port.off('message', this.#receive).off('close', this.#disconnect)
    this.#post({ type: 'bye' })
    this.#disconnect()
  }

  readonly #receive = (post: Post | null | undefined): void => {
    switch (post?.type) {
      case 'hello':
        this.#post({ type: 'welcome', ...this.ends })
        return this.#connect(post)
      case 'welcome':
        return this.#connect(post)
      case 'envelope':
        return post.incarnation === this.ends.incarnation ? this.#deliver(post.bytes) : undefined
      case 'bye':
        return this.#disconnect()
      case undefined:
      default:
        return this.#report('bad-message', `other code posts on the port to ${this.ends.peer}`)
    }
  }

  #connect(other: Ends): void {
    const { id, peer } = this.ends
    if (other.id !== peer || other.peer !== id) {
      const found = `leads to the port of ${other.id} for ${other.peer}`
      return this.#report('peer-refused', `the port of ${id} for ${peer} ${found}: check \`peers\``)
    }
    if (this.#theirs === other.incarnation) return
    this.#theirs = other.incarnation
    this.#report('peer-connected', `connected with ${peer}`)
  }

  readonly #disconnect = (): void => {
    if (this.#theirs === undefined) return
    this.#theirs = undefined
    this.#report('peer-disconnected', `${this.ends.peer} has stopped, or its port is closed`)
  }

  #deliver(bytes: Uint8Array): void {
    const envelope = decodeEnvelope(bytes)
    if ('message' in envelope) this.emit(envelope)
    else this.#report('bad-message', `${this.ends.peer}: ${envelope.reason}`)
  }

  #post(post: Post): void {
    this.port.postMessage(post)
  }

  #report(code: string, message: string): void {
    this.emit({ type: 'notice', source: 'transport', code, message, peer: this.ends.peer })
  }
}
