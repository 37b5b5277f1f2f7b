import { combine, defineMachine } from 'rxraft'
import { coordination, enqueue } from 'rxraft/coordination'
import { Table } from 'rxraft/table'
import { z } from 'zod'

const SEATS = [...'ABCDE'].flatMap((row) => [...'12345678'].map((number) => row + number))
const HOLD_MS = 20_000

const ticket = z.object({ seat: z.enum(SEATS), user: z.string() })
export type Ticket = z.infer<typeof ticket>

/** A seat that is not free. Only a hold has `until`. */
interface Taken {
  user: string
  state: 'held' | 'booked' | 'mailed'
  until?: number
}

const cinema = defineMachine({
  initial: Table.empty<string, Taken>({ indexes: ['until'] }),
  clock: true,
  commands: {
    hold: {
      schema: ticket,
      apply(taken, { seat, user }, { now }) {
        if (taken.has(seat)) return [taken, `${seat} is taken.`]
        return [taken.with(seat, { user, state: 'held', until: now + HOLD_MS }), undefined]
      },
    },
    book: {
      schema: ticket,
      apply(taken, { seat, user }, context) {
        const hold = taken.get(seat)
        if (hold?.user !== user || hold.state !== 'held') return [taken, `You do not hold ${seat}.`]
        // One command books the seat and adds the job, so no crash can come between the two.
        enqueue(context, 'tickets', { seat, user })
        return [taken.with(seat, { user, state: 'booked' }), undefined]
      },
    },
    markMailed: (taken, { seat, user }: Ticket) => [
      taken.with(seat, { user, state: 'mailed' }),
      undefined,
    ],
    expire(taken, _: object, { now }) {
      const due = [...taken.rangeBy('until', { lte: now })]
      return [due.reduce((rest, [seat]) => rest.without(seat), taken), undefined]
    },
  },
  queries: {
    seats: (taken, { user }: { user: string }) =>
      SEATS.map((seat) => ({ seat, ...shownTo(user, taken.get(seat)) })),
    free: (taken) => SEATS.length - taken.size,
    nextExpiry: (taken) => [...taken.rangeBy('until', { limit: 1 })][0]?.[1].until,
  },
})

/** Nobody learns who has the other seats. */
function shownTo(user: string, taken: Taken | undefined) {
  if (taken?.user === user) return { state: taken.state, until: taken.until }
  return { state: taken ? 'taken' : 'free' } as const
}

export const machine = combine({ cinema, ...coordination }, { main: 'cinema' })
