import { VirtualTimeScheduler } from 'rxjs'
import { expect, it } from 'vitest'
import { HangUpDetector } from '../../../adapters/client/serve/hangUps.ts'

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
  detector.onPing(missed)
  scheduler.frame += silence
  expect(detector.hasHungUp).toBe(expected)
})
