import { expectTypeOf, it } from 'vitest'
import { combine, defineMachine } from 'rxraft'
import { connect, typesOf, type ClientOf } from 'rxraft/client'
import { coordination } from 'rxraft/coordination'

const app = defineMachine({
  initial: 0,
  commands: {
    add: (count, _: { readonly user: string; text: string }) => [count + 1, count],
    clear: () => [0, true],
  },
  queries: { mine: (_, { user }: { user: string }) => [user] },
})
const machine = combine({ app, other: app, ...coordination }, { main: 'app' })
const OPTIONS = { servers: ['/clients'], cluster: 'shop' }

it('a client leaves out the fields that the server writes, and keeps all other types', () => {
  expectTypeOf(async (): Promise<ClientOf<typeof machine, 'user'>> => {
    const client = connect({ ...OPTIONS, machine: typesOf<typeof machine, 'user'>() })
    expectTypeOf(await client.apply({ type: 'add', text: '' })).toEqualTypeOf<number>()
    expectTypeOf(await client.apply({ type: 'clear' })).toExtend<boolean>()
    expectTypeOf(await client.read(['other', { type: 'mine' }])).toExtend<readonly string[]>()
    void client.liveQuery({ type: 'mine' }, { isEqual: (a, b) => a.length === b.length })
    // @ts-expect-error The server would replace the user.
    await client.apply({ type: 'add', text: '', user: 'ann' })
    // @ts-expect-error The text is missing.
    await client.apply({ type: 'add' })
    return client
  }).toBeFunction()
})

it('without a field, a client has the types of its machine', () => {
  const withCode = () => connect({ ...OPTIONS, machine })
  const create = () => connect({ ...OPTIONS, machine: typesOf<typeof machine>() })
  expectTypeOf(create).toEqualTypeOf(withCode)
})

it('a mock of a typed client of 0.7 needs no reconnect', () => {
  expectTypeOf<ClientOf<typeof machine>>().not.toHaveProperty('reconnect')
  const open = () => connect({ servers: [], cluster: '', machine })
  expectTypeOf(open).returns.toHaveProperty('reconnect')
})
