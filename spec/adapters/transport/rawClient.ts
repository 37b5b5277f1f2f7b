import { connect, createServer, type Server, type Socket } from 'node:net'
import { connect as connectTls, type ConnectionOptions } from 'node:tls'
import { frame, FrameReader, type Frame, type Malformed } from '../../../adapters/net/frame.ts'
import {
  decodeNumber,
  decodeText,
  encodeHello,
  encodeNumber,
  type Hello,
} from '../../../adapters/net/hello.ts'
import { MessageWriter } from '../../../adapters/transport/tcp/messageWriter.ts'
import type { Message } from '../../../lib/protocol/messages.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { withFeatures } from '../../../adapters/transport/tcp/features.ts'

/** A socket on which a test sends any bytes. */
export class RawClient {
  readonly frames: (Frame | Malformed)[] = []
  bytes = 0
  isClosed = false
  /** Whether pings are answered. */
  answers = true

  constructor(readonly socket: Socket) {
    const reader = new FrameReader(1 << 28)
    socket.on('error', () => undefined)
    socket.on('close', () => (this.isClosed = true))
    socket.on('data', (chunk: Uint8Array) => {
      this.bytes += chunk.length
      reader.push(chunk)
      for (let next = reader.next(); next !== undefined; next = reader.next()) {
        this.frames.push(next.type === 'malformed' ? next : { ...next, head: next.head.slice() })
        if (next.type === 'malformed') return
        if (next.type === 'ping' && this.answers) this.write(frame('pong', next.head.slice()))
      }
    })
  }

  write(...pieces: readonly Uint8Array[]): void {
    for (const piece of pieces) this.socket.write(piece)
  }

  sendHello(hello: Partial<Hello>): void {
    this.write(frame('hello', helloWith(hello)))
  }

  welcome(hello: Partial<Hello>): void {
    this.write(frame('welcome', helloWith(hello)))
  }

  send(...messages: readonly Message[]): void {
    const sheet = new MessageWriter()
    for (const message of messages) sheet.add(message)
    this.write(...sheet.finish())
  }

  open(number: number): void {
    this.write(frame('open', encodeNumber(number)))
  }

  /** Waits until the other end opens the connection, and returns its number. */
  async opened(): Promise<number> {
    const open = await this.received('open')
    return decodeNumber(open.head)
  }

  /** Waits for the first frame of this type. */
  received(type: Frame['type']): Promise<Frame> {
    const isIt = (item: Frame | Malformed): item is Frame => item.type === type
    return eventually(() => this.frames.find(isIt), `a frame of type ${type}`, {
      instead: () => this.frames,
    })
  }

  async refused(): Promise<string> {
    return decodeText((await this.received('refuse')).head)!
  }

  async closed(): Promise<void> {
    await eventually(() => this.isClosed, 'the connection to be closed')
  }

  leave(): void {
    this.socket.destroy()
  }
}

/** The hello of `b` to `a`. */
const HELLO: Hello = { cluster: 'spec', from: 'b', to: 'a', incarnation: 'stranger' }

function helloWith(given: Partial<Hello>): Uint8Array {
  const hello = { ...HELLO, ...given }
  const isClient = hello.cluster.endsWith('/clients')
  return encodeHello(isClient ? hello : { ...hello, incarnation: withFeatures(hello.incarnation) })
}

export const ping = (number = 0): Uint8Array => frame('ping', encodeNumber(number))

export async function connectRaw(address: string): Promise<RawClient> {
  const socket = connect({ host: '127.0.0.1', port: Number(address.split(':')[1]) })
  await new Promise((resolve, reject) => socket.once('connect', resolve).once('error', reject))
  return new RawClient(socket)
}

/** A raw client that accepts any certificate. */
export async function connectRawTls(at: string, options: ConnectionOptions): Promise<RawClient> {
  const socket = connectTls({
    host: '127.0.0.1',
    port: Number(at.split(':')[1]),
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
    ALPNProtocols: ['rxraft/1'],
    ...options,
  })
  const stranger = new RawClient(socket)
  await eventually(
    () => socket.authorized || socket.getProtocol() !== null || stranger.isClosed,
    'TLS',
  )
  return stranger
}

/** A proxy that can cut a connection without either end noticing. */
export class Wire {
  readonly #server: Server
  readonly #sockets = new Set<Socket>()
  /** All bytes that the dialling ends sent. */
  readonly recorded: Buffer[] = []
  #isFrozen = false

  constructor(port: number, target: number) {
    this.#server = createServer((near) => {
      const far = connect(target, '127.0.0.1')
      this.#join(near, far, (chunk) => this.recorded.push(chunk))
      this.#join(far, near)
    }).listen(port, '127.0.0.1')
  }

  /** Drops all bytes from now on, and hides from each end that the other has gone. */
  freeze(): void {
    this.#isFrozen = true
  }

  close(): void {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  #join(from: Socket, to: Socket, record?: (chunk: Buffer) => void): void {
    this.#sockets.add(from)
    from.on('data', (chunk: Buffer) => {
      record?.(chunk)
      if (!this.#isFrozen) to.write(chunk)
    })
    from.on('error', () => undefined)
    from.on('close', () => {
      if (!this.#isFrozen) to.destroy()
    })
  }
}
