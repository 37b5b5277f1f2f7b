import { VirtualTimeScheduler } from 'rxjs'
import { expect, it } from 'vitest'
import { HangUpDetector } from '../../../adapters/client/serve/hangUps.ts'
import { encodeNumber } from '../../../adapters/net/hello.ts'

const [closed, reset] = [{ readableEnded: true }, { errored: new Error('ECONNRESET') }]

it.each([
  ['closes after a long silence', true, closed, 0, 9000],
  ['resets soon after a ping', true, reset, 1, 400],
  ['resets after a long silence', false, reset, 0, 3000],
  ['closes after it has missed pongs', false, closed, 4, 0],
  ['is disconnected by the server', false, {}, 0, 0],
])('a client that %s has hung up: %s', (_, expected, socket, missed, silence) => {
  const scheduler = new VirtualTimeScheduler()
  const detector = new HangUpDetector(socket, scheduler)
  detector.onPing(encodeNumber(missed))
  scheduler.frame += silence
  expect(detector.hangUp !== undefined).toBe(expected)
})

const addresses = {
  remoteAddress: '::ffff:10.0.0.1',
  remotePort: 40_000,
  localAddress: '::ffff:10.0.0.2',
  localPort: 80,
}

it.each([
  ['10.0.0.1 40000 10.0.0.2 80', true],
  ['10.0.0.1 40001 10.0.0.3 80\n10.0.0.1 40000 10.0.0.2 80', true],
  ['bye', true],
  ['10.0.0.9 40000 10.0.0.2 80', false],
  ['10.0.0.1 40001 10.0.0.2 80', false],
  ['10.0.0.1 40000 10.0.0.9 80', false],
  ['10.0.0.1 40000 10.0.0.2 8080', false],
  ['', false],
])('after the ping %j, a hang-up is certain: %s', (text, isCertain) => {
  const detector = new HangUpDetector({ ...closed, ...addresses }, new VirtualTimeScheduler())
  detector.onPing(new TextEncoder().encode(text))
  expect(detector.hangUp).toEqual({ isCertain })
})
