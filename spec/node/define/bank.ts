import { defineMachine, defineUpgrade, type StandardSchema } from 'rxraft'

export type Accounts = Readonly<Record<string, number>>

export interface Deposit {
  readonly to: string
  readonly cents: number
}

export const schemaOf = <Input, Output = Input>(
  validate: StandardSchema<Input, Output>['~standard']['validate'],
): StandardSchema<Input, Output> => ({ '~standard': { validate } })

/** Takes euros as a text, and gives cents. Running it on its own output fails. */
export const Refund = schemaOf<{ to: string; euros: string }, Deposit>((value) => {
  const { to, euros } = value as { to: string; euros: unknown }
  return typeof euros === 'string'
    ? { value: { to, cents: Number(euros) * 100 } }
    : { issues: [{ path: [{ key: 'euros' }], message: 'expected a text' }] }
})

const add = (accounts: Accounts, to: string, cents: number): Accounts => ({
  ...accounts,
  [to]: (accounts[to] ?? 0) + cents,
})

const balance = (accounts: Accounts, { name }: { name: string }): number => accounts[name] ?? 0
const initial: Accounts = {}

export const firstBank = defineMachine({
  initial,
  commands: { deposit: (accounts, { to, cents }: Deposit) => [add(accounts, to, cents), 'booked'] },
  queries: { balance },
})

export const bank = defineMachine({
  initial,
  commands: {
    deposit: (accounts, { to, cents }: Deposit) => [add(accounts, to, cents), 'booked'],
    refund: {
      since: 1,
      schema: Refund,
      apply: (accounts, { to, cents }) => [add(accounts, to, -cents), cents],
    },
  },
  queries: { balance, names: (accounts) => Object.keys(accounts) },
})

/** Keeps the accounts in a map, and writes snapshots in pieces. */
export const mapBank = defineUpgrade(bank, {
  version: 2,
  upgrade: (accounts) => new Map(Object.entries(accounts)),
  commands: {
    deposit: (map, { to, cents }) => [new Map(map).set(to, (map.get(to) ?? 0) + cents), 'mapped'],
    refund: (map, { to, cents }) => [new Map(map).set(to, (map.get(to) ?? 0) - cents), cents],
    close: (map, { name }: { name: string }) => [
      new Map([...map].filter(([other]) => other !== name)),
      map.has(name),
    ],
  },
  queries: { balance: (map, { name }) => map.get(name) ?? 0, names: (map) => [...map.keys()] },
  fingerprint: (map) => map.size,
  snapshot: (map) => map.entries(),
  empty: new Map(),
  restore: (map, piece) => map.set(...(piece as [string, number])),
})
