import { connect, createServer, type Server, type Socket } from 'node:net'
import { concatMap, delay, endWith, fromEvent, of, takeUntil } from 'rxjs'
import type { LinkSpeed } from './virtualLink.ts'

const bytesOf = (socket: Socket) =>
  fromEvent(socket, 'data', (bytes: Buffer) => bytes).pipe(takeUntil(fromEvent(socket, 'close')))

/** Relays each connection to a port of 127.0.0.1, at this speed in each direction. */
export function realLink(port: number, { roundTrip, kbits }: LinkSpeed): Server {
  const relay = (from: Socket, to: Socket, setup: number) =>
    bytesOf(from)
      .pipe(
        concatMap((bytes, i) =>
          of(bytes).pipe(delay((i === 0 ? setup : 0) + (bytes.length * 8) / kbits)),
        ),
        endWith(null),
        delay(roundTrip / 2),
      )
      .subscribe((bytes) => (bytes === null ? to.end() : to.write(bytes)))
  return createServer((near) => {
    const far = connect(port, '127.0.0.1')
    for (const socket of [near, far]) socket.setNoDelay().on('error', () => undefined)
    // The handshake of TCP takes one round trip.
    relay(near, far, roundTrip)
    relay(far, near, 0)
  })
}
