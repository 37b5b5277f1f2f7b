import { Duplex } from 'node:stream'
import type { VirtualClock } from '../../../../tools/simulator/time/virtualClock.ts'

export interface LinkSpeed {
  readonly roundTrip: number
  readonly kbits: number
}

export const FAST: LinkSpeed = { roundTrip: 20, kbits: 1e6 }
export const SLOW: LinkSpeed = { roundTrip: 1_500, kbits: 128 }

const PACKET_BYTES = 1_400

/** One direction of a link. Its buffers are endless, so a sender cannot see how far its bytes have come. */
export class Lane {
  writes = 0

  constructor(
    private readonly clock: VirtualClock,
    private readonly speed: LinkSpeed,
    private freeAt: number,
  ) {}

  /** `null` is the end. */
  send(bytes: Buffer | null, arrive: (bytes: Buffer | null) => void): void {
    const { clock, speed } = this
    this.writes++
    for (let at = 0; at < (bytes?.length ?? 1); at += PACKET_BYTES) {
      const packet = bytes?.subarray(at, at + PACKET_BYTES) ?? null
      this.freeAt = Math.max(this.freeAt, clock.now()) + ((packet?.length ?? 0) * 8) / speed.kbits
      clock.at(this.freeAt + speed.roundTrip / 2, () => arrive(packet))
    }
  }
}

/** A socket for Node's HTTP and `ws`. */
export function socketTo(send: (bytes: Buffer | null) => void): Duplex {
  const socket = new Duplex({
    read: () => undefined,
    writev: (chunks, done) => (send(Buffer.concat(chunks.map((it) => it.chunk as Buffer))), done()),
    final: (done) => (send(null), done()),
    destroy: (error, done) => (send(null), done(error)),
  })
  return Object.assign(socket, { remoteAddress: '127.0.0.1' })
}
