import { randomInt } from 'node:crypto'
import { Duplex } from 'node:stream'
import type { NodeId } from 'rxraft'
import type { Frame } from './frames.ts'

/** One chunk is in flight at a time, so a tunnel delays the log by this many bytes at most. */
const CHUNK_BYTES = 32 * 1024

/** Milliseconds between two repetitions of a frame. They are the keep-alive, too. */
const TICK = 250

/** Ticks without a frame after which the other end counts as gone. */
const MAX_SILENCE = { connecting: 6, open: 40 } as const

const NOTHING: Uint8Array = new Uint8Array()

/** A socket for `node:http`, on datagrams that may be lost, late or repeated. */
export class Tunnel extends Duplex {
  readonly own = randomInt(1, 2 ** 48)
  readonly #timer = setInterval(() => this.#tick(), TICK).unref()
  #silence = 0
  #sent = 0
  #received = 0
  /** Stays behind while the reader is slow, which pauses the writer. */
  #acked = 0
  #writing: { readonly bytes: Uint8Array; readonly done: () => void } | undefined

  /** `other` is the number of the end that has opened the tunnel. Without it, this end does. */
  constructor(
    readonly peer: NodeId,
    private readonly transmit: (frame: Frame) => void,
    public other = 0,
  ) {
    super()
    this.#announce()
  }

  get connecting(): boolean {
    return this.other === 0
  }

  /** `node:http` calls it. The server at the client's end has the timeouts. */
  setTimeout(): this {
    return this
  }

  onFrame({ type, source, sequence, bytes }: Frame): void {
    this.#silence = 0
    switch (type) {
      case 'open':
        return this.#announce()
      case 'reset':
        return void this.destroy()
      case 'data':
        return this.#onChunk(sequence, bytes)
      case 'ack':
        if (!this.connecting) return this.#onAck(sequence)
        this.other = source
        this.emit('connect')
        return this.#sendChunk()
    }
  }

  override _read(): void {
    if (this.#acked === this.#received) return
    this.#acked = this.#received
    this.#announce()
  }

  override _writev(chunks: { chunk: Uint8Array }[], done: () => void): void {
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk))
    if (bytes.length === 0) done()
    else this.#begin(bytes, done)
  }

  override _final(done: () => void): void {
    this.#begin(NOTHING, done)
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    clearInterval(this.#timer)
    this.#send('reset', 0)
    done(error)
  }

  #onChunk(sequence: number, bytes: Uint8Array): void {
    if (sequence !== this.#received) return
    this.#received++
    if (bytes.length === 0) this.push(null)
    if (bytes.length === 0 || this.push(bytes)) this._read()
  }

  #onAck(sequence: number): void {
    if (sequence !== this.#sent + 1 || this.#writing === undefined) return
    const { bytes, done } = this.#writing
    this.#sent++
    this.#writing = undefined
    if (bytes.length > CHUNK_BYTES) this.#begin(bytes.subarray(CHUNK_BYTES), done)
    else done()
  }

  #tick(): void {
    if (++this.#silence > MAX_SILENCE[this.connecting ? 'connecting' : 'open']) {
      return void this.destroy(new Error('it is down, or does not call admin()'))
    }
    this.#announce()
    this.#sendChunk()
  }

  #begin(bytes: Uint8Array, done: () => void): void {
    this.#writing = { bytes, done }
    this.#sendChunk()
  }

  #announce(): void {
    this.#send(this.connecting ? 'open' : 'ack', this.#acked)
  }

  #sendChunk(): void {
    if (this.#writing === undefined || this.connecting) return
    this.#send('data', this.#sent, this.#writing.bytes.subarray(0, CHUNK_BYTES))
  }

  #send(type: Frame['type'], sequence: number, bytes = NOTHING): void {
    this.transmit({ type, source: this.own, target: this.other, sequence, bytes })
  }
}
