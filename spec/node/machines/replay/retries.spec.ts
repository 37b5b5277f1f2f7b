import { CommandFailed, type Session } from 'rxraft'
import { expect, it } from 'vitest'
import { booking, first, shop, type Booking, type Seats } from './releases.ts'
import { Theatre } from './theatre.ts'

const otherResult = shop({
  book: (seats: Seats, { seat }: Booking) => [{ ...seats, [seat]: 'nobody' }, 'sold out'],
})
const otherOutcome = shop({
  book: () => {
    throw new Error('sold out')
  },
})

it.each([
  ['another result', otherResult],
  ['a failure', otherOutcome],
])('a retry never gets %s from a server whose start is not checked yet', (_, broken) => {
  const theatre = new Theatre()
  const session = theatre.finish(theatre.cluster.node('a').session()) as Session
  const request = { session, sequence: 0, lowest: 0 }
  const attempt = (id: string) => theatre.cluster.node(id).propose(booking('1A'), { request })
  theatre.finish(attempt('a'))
  theatre.cluster.pass(100)
  theatre.start(broken, 'c', {}, 0)
  const heard = new Set<unknown>()
  while (theatre.errors.c === undefined) {
    attempt('c').subscribe({
      next: (progress) => progress.type === 'applied' && heard.add(progress.result),
      error: (error: unknown) => error instanceof CommandFailed && heard.add(error),
    })
    theatre.cluster.pass(1)
  }
  expect([...heard]).toEqual([])
  theatre.start(first, 'c')
  expect(theatre.finish(attempt('c'))).toMatchObject({ result: 'booked' })
})
