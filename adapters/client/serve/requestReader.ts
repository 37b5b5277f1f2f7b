import type { Connection } from '../../net/connection.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import { type Frame, malformed, type Malformed } from '../../net/frame.ts'
import { REQUEST_HEADER_BYTES } from '../protocol/codes.ts'
import { ByteReader } from '../protocol/byteReader.ts'
import type { ClientSessions } from './clientSessions.ts'
import type { Listener } from './listener.ts'
import type { Pongs } from './pongs.ts'
import { readRequest, type ControlRequest, type GuardedRequest } from './requestTable.ts'

/** Bytes that a client has not read yet at which the server stops reading its requests. */
const MAX_UNSENT_BYTES = 4 * 1024 * 1024

interface Client {
  readonly pongs: Pongs
  readonly sessions: Pick<ClientSessions, 'acknowledge'>
  /** Returns what is malformed. */
  readonly onRequest: (request: GuardedRequest | ControlRequest) => string | undefined
}

/** Turns the frames of one client into requests. A malformed frame ends the connection. */
export class RequestReader {
  constructor(
    private readonly connection: Connection,
    private readonly listener: Pick<Listener<never, never, never, never>, 'batch'>,
    private readonly client: Client,
  ) {}

  onFrame({ type, head, body }: Frame): Malformed | void {
    if (type === 'ping') return this.client.pongs.answer(head)
    if (type !== 'message') return malformed(`unexpected frame of type ${type} from a client`)
    if (head.length !== REQUEST_HEADER_BYTES) return malformed(`a head of ${head.length} bytes`)
    const headBytes = head.slice()
    this.listener.batch(() => {
      // A client acknowledges its last results as it closes.
      const isWanted = this.connection.isOpen || body.length === 0
      const fault = isWanted ? this.#read(new ByteReader(headBytes), body) : undefined
      if (fault) this.connection.close(new ConnectionFailure('bad-frame', fault.reason))
    })
  }

  #read(headReader: ByteReader, body: Uint8Array): Malformed | void {
    const head = {
      session: { index: headReader.u53(), term: headReader.u53() },
      lowest: headReader.u53(),
    }
    if (headReader.isBroken) return malformed('an item is incomplete')
    if (body.length === 0) this.client.sessions.acknowledge(head)
    for (const items = new ByteReader(body); !items.isAtEnd;) {
      const request = readRequest(items, head)
      const fault = typeof request === 'string' ? request : this.client.onRequest(request)
      if (fault !== undefined) return malformed(fault)
    }
    if (this.connection.socket.writableLength > MAX_UNSENT_BYTES) this.connection.socket.pause()
  }
}
