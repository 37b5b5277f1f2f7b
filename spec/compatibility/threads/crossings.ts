import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { inspect } from 'node:util'
import { firstValueFrom } from 'rxjs'
import type { Machine, NodeOf, ThreadOnly } from 'rxraft'
import { connect } from 'rxraft/client'
import { serveWebSockets } from 'rxraft/client/websocket'

class Account {
  constructor(readonly row: { tenant: string }) {}

  get tenant(): string {
    return this.row.tenant
  }
}

class Id {
  readonly tenant = 'bob'

  toJSON(): string {
    return 'abc'
  }
}

const VALUES: Readonly<Record<string, () => unknown>> = {
  'plain data': () => ({ list: [1, 'two', null, true], nested: { text: 'ü\u{1F600}' } }),
  'odd numbers': () => [NaN, Infinity, 2 ** 53, 10n ** 15n],
  'an undefined field': () => ({ tenant: undefined }),
  'a Date': () => new Date(5),
  'a Map and a Set': () => [new Map([[1, { a: 2 }]]), new Set('ab')],
  'a Buffer': () => Buffer.from('ab'),
  'a Uint8Array': () => Uint8Array.of(1, 2),
  'an error with fields': () => Object.assign(new RangeError('too many'), { limit: 3 }),
  'a class with a getter': () => new Account({ tenant: 'bob' }),
  'an id with `toJSON`': () => new Id(),
  'a symbol key': () => ({ [Symbol.for('tenant')]: 'bob' }),
  'a hidden property': () => Object.defineProperty({}, 'tenant', { value: 'bob' }),
  'a method': () => ({ tenant: () => 'bob' }),
}

/** Shows a value, and the tenant that a handler would read from it. */
function show(value: unknown): string {
  if (value instanceof Error) return `${String(value)} ${inspect({ ...value })}`
  const { tenant } = value as { tenant?: string | (() => string) }
  return `${inspect(value, { depth: 5 })} of ${typeof tenant === 'function' ? tenant() : tenant}`
}

interface Call {
  /** The handler returns the value of this name. Without one, it shows `value`. */
  readonly returns?: string
  /** The server's check writes the value of this name. */
  readonly checked?: string
  value?: unknown
}

const answer = ({ returns, value }: Call) => (returns ? VALUES[returns]!() : show(value))

export const machine: Machine<number, Call, unknown, Call, unknown> = {
  initial: 0,
  apply: (count, call) => [count + 1, answer(call)],
  query: (_, call) => answer(call),
}

/** What arrives of each value on each way, as in `{ 'a Date in a query': '1970-…' }`. A failure gives `fails`. */
export async function crossingsOf(node: Omit<NodeOf<typeof machine>, ThreadOnly>) {
  const server = createServer().listen(0, '127.0.0.1')
  await Promise.all([once(server, 'listening'), node.ready()])
  const check = (call: Call) => ((call.value = VALUES[call.checked!]!()), true)
  const allow = { command: check, query: check }
  const serving = serveWebSockets(node, { cluster: 'app', server, allow }).subscribe()
  const servers = [`ws://127.0.0.1:${(server.address() as AddressInfo).port}/clients`]
  const client = connect({ cluster: 'app', servers })
  const ways: Record<string, (name: string) => Promise<unknown>> = {
    'in a command': (name) => node.apply({ value: VALUES[name]!() }),
    'in a query': (name) => node.read({ value: VALUES[name]!() }),
    'in a live query': (name) => firstValueFrom(node.liveQuery({ value: VALUES[name]!() })),
    'from a command': (returns) => node.apply({ returns }).then(show),
    'from a query': (returns) => node.read({ returns }).then(show),
    'from the check of a command': (checked) => client.apply({ checked }),
    'from the check of a query': (checked) => client.read({ checked }),
    'from the check of a live query': (checked) => firstValueFrom(client.liveQuery({ checked })),
  }
  const crossings: Record<string, unknown> = {}
  for (const name of Object.keys(VALUES))
    for (const [way, cross] of Object.entries(ways))
      try {
        crossings[`${name} ${way}`] = await cross(name)
      } catch {
        crossings[`${name} ${way}`] = 'fails'
      }
  client.close()
  serving.unsubscribe()
  server.close()
  await node.stop()
  return crossings
}
