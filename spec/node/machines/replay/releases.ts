import { defineMachine, type Machine } from 'rxraft'

export type Seats = Readonly<Record<string, string>>

export interface Booking {
  readonly type: string
  readonly seat: string
  readonly name?: string
  readonly email?: string
}

export type Shop = Machine<Seats, Booking, string, { readonly type: 'all' }, Seats>

export const booking = (seat: string, name = 'ada'): Booking => ({ type: 'book', seat, name })
export const ALL = { type: 'all' } as const

type Fields = Omit<Booking, 'type'>

/** A seat that is taken makes the command fail, for an ordinary reason. */
export const bookBy =
  (ownerOf: (fields: Fields) => string) =>
  (seats: Seats, fields: Fields): [Seats, string] => {
    if (fields.seat in seats) throw new Error(`${fields.seat} is taken`)
    return [{ ...seats, [fields.seat]: ownerOf(fields) }, 'booked']
  }

export const book = bookBy(({ name }) => name!)

export const shop = (commands: object): Shop =>
  defineMachine({
    initial: {},
    commands: commands as { book: typeof book },
    queries: { all: (seats: Seats) => seats },
  })

export const first = shop({ book })
export const renamed = shop({ reserve: book })
export const throwing = shop({ book: bookBy(({ email }) => email!.toLowerCase()) })
export const changed = shop({ book: bookBy(({ email }) => String(email)) })
