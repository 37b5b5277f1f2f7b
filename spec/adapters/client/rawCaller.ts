import { randomBytes } from 'node:crypto'
import { onTestFinished } from 'vitest'
import { ByteReader } from '../../../adapters/client/protocol/byteReader.ts'
import {
  clientClusterName,
  REQUEST,
  REQUEST_HEADER_BYTES,
  RESPONSE,
} from '../../../adapters/client/protocol/codes.ts'
import { decodeError } from '../../../adapters/client/protocol/errorCodec.ts'
import { FrameWriter } from '../../../adapters/client/protocol/frameWriter.ts'
import { message } from '../../../lib/codec.ts'
import type { Session } from '../../../lib/protocol/requests/sessions.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import type { RawClient } from '../transport/rawClient.ts'
import { connectRaw, HELLO } from './harness.ts'

const codec = message<unknown>('value')

export type RequestType = keyof typeof REQUEST

/** The numbers of a request. A test may take them from another client. */
export interface Numbers {
  readonly id?: number
  readonly session?: Session
  /** The sequence number of a command, or the first index of a stream. */
  readonly number?: number
}

export interface Response {
  readonly id: number
  /** The code of an error, or else the kind of the response. */
  readonly type: string
  readonly value: unknown
}

interface Options {
  readonly cluster?: string
  readonly token?: string
  readonly name?: string
  /** `null` sends none. Default: a random one. */
  readonly secret?: Uint8Array | null
}

/** Speaks the client protocol request by request, with any numbers. */
export class RawCaller {
  readonly #responses: Response[] = []
  #frames = 0
  #id = 0

  private constructor(readonly raw: RawClient) {}

  static async to(address: string, options: Options = {}): Promise<RawCaller> {
    const { cluster = 'shop', token, name = 'x', secret = randomBytes(32) } = options
    const caller = new RawCaller(connectRaw({ address }, token))
    onTestFinished(() => caller.raw.leave())
    caller.raw.sendHello({
      ...HELLO,
      cluster: clientClusterName(cluster),
      from: name,
      incarnation: '1',
    })
    await caller.raw.received('welcome')
    if (secret !== null) caller.send('secret', secret)
    return caller
  }

  /** Returns the number of the request. */
  send(type: RequestType, value?: unknown, numbers: Numbers = {}): number {
    const { id = ++this.#id, session = { index: 0, term: 0 }, number = 0 } = numbers
    const writer = new FrameWriter(REQUEST_HEADER_BYTES)
    writer.item(REQUEST[type], id, 9)
    if (type === 'query') writer.u8(0)
    if (['propose', 'query', 'commits', 'watch'].includes(type)) writer.u53(number)
    if (value !== undefined)
      writer.writeBytes(type === 'secret' ? (value as Uint8Array) : codec.encode(value))
    this.raw.write(writer.finish(session.index, session.term, 0))
    return id
  }

  /** Resolves with the first response to a request. */
  ask(type: RequestType, value?: unknown, numbers?: Numbers): Promise<Response> {
    return this.responseTo(this.send(type, value, numbers))
  }

  responseTo(id: number): Promise<Response> {
    return eventually(() => this.responses.find((it) => it.id === id), `a response to ${id}`)
  }

  /** Opens a session for this command, and waits out an election. */
  open(command: unknown): Promise<Session> {
    return eventually(async () => {
      const { type, value } = await this.ask('sessionFor', command)
      return type === 'session' && (value as Session)
    })
  }

  get responses(): readonly Response[] {
    for (const frame of this.raw.frames.slice(this.#frames)) {
      this.#frames++
      if (frame.type !== 'message') continue
      for (const items = new ByteReader(frame.body); !items.isAtEnd;)
        this.#responses.push(readResponse(items))
    }
    return this.#responses
  }
}

function readResponse(items: ByteReader): Response {
  const [code, id] = [items.u8(), items.u32()]
  const [type] = Object.entries(RESPONSE).find(([, it]) => it === code)!
  if (type === 'session') return { id, type, value: { index: items.u53(), term: items.u53() } }
  if (type === 'failed') {
    const error = decodeError(items.readBytes(), codec)!
    return { id, type: 'kind' in error ? String(error.kind) : error.code, value: error.message }
  }
  if (type !== 'answer') items.u53()
  if (type === 'applied') items.u53()
  if (type === 'leader') return { id, type, value: [items.readBytes(), items.readBytes()] }
  return { id, type, value: type === 'progress' ? undefined : codec.decode(items.readBytes()) }
}
