import { createRequire } from 'node:module'
import { firstValueFrom } from 'rxjs'
import { combine, raft } from 'rxraft'
import { connect } from 'rxraft/client'
import { serveClients } from 'rxraft/client/server'
import { coordination } from 'rxraft/coordination'
import { sqlite, type SqliteMachine } from 'rxraft/machine/sqlite'
import { memory } from 'rxraft/storage/memory'
import { expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../../tools/rig/ports.ts'
import { temporaryPath } from '../../adapters/machine/support.ts'
import { typeErrors } from '../../docs/run.ts'
import { bank } from './bank.ts'
import { ALLOW_ALL } from '../../support/allowAll.ts'

type AnyMachine = SqliteMachine<unknown, unknown, unknown, unknown>

const TILL = new URL('../../adapters/machine/till.js', import.meta.url)
const till = (await import(TILL.href)) as { migrations: string[]; commands: { sell: never } }
/** A worker thread needs the build. */
const built = createRequire(import.meta.url)('rxraft/machine/sqlite') as { sqlite: typeof sqlite }

const QUICK = { heartbeat: 1, electionTimeout: [3, 6], log: false } as const

it.each<[string, (path: string) => AnyMachine]>([
  ['in this thread', (path) => sqlite(path, { ...till })],
  ['in a worker', (path) => built.sqlite(path, TILL)],
  [
    'beside coordination',
    (path) => combine({ till: sqlite(path, { ...till }), ...coordination }, { main: 'till' }),
  ],
])('SQLite has handlers, `since` and `schema` %s', async (_, machineAt) => {
  const [path, storage] = [temporaryPath(), memory()]
  const start = (machine: AnyMachine) => {
    const node = raft({ id: 'a', machine, storage, ...QUICK })
    node.connect()
    onTestFinished(() => node.stop())
    return node
  }
  const { migrations, commands } = till
  const options = { migrations: migrations.slice(0, 1), commands: { sell: commands.sell } }
  const first = start(sqlite(path, options))
  await first.apply({ type: 'sell', cents: 5 })
  await first.stop()

  const node = start(machineAt(path))
  const refund = (euros: unknown) => node.apply({ type: 'refund', euros })
  await expect(refund(1)).rejects.toMatchObject({ issues: [{ path: ['euros'] }] })
  await expect(refund('1')).rejects.toThrow('before version 2')
  await expect(node.apply({ type: 'constructor' })).rejects.toMatchObject({ index: 0 })
  await node.promises.upgrade()
  expect([await refund('1'), await node.read({ type: 'sold' })]).toEqual([100, 5])
})

it('a `since` needs its migration', () => {
  expect(() => sqlite(temporaryPath(), { ...till, migrations: [] })).toThrow('at most 0')
})

it('the server checks the commands of a client, and the later ones go on', async () => {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`
  const node = raft({ id: 'a', machine: bank, storage: memory(), ...QUICK })
  node.connect()
  onTestFinished(() => node.stop())
  serveClients(node, { allow: ALLOW_ALL, cluster: 'bank', listen: address }).subscribe()
  const client = connect({ servers: [address], cluster: 'bank', machine: bank, timeout: Infinity })
  onTestFinished(() => client.close())
  const refund = (euros: string) => client.apply({ type: 'refund', to: 'ada', euros })
  await client.read({ type: 'names' })
  const unknown = client.apply({ type: '__proto__' } as never)
  expect(await Promise.allSettled([refund(1 as never), unknown, refund('2')])).toMatchObject([
    { reason: { name: 'InvalidCommand', outcome: 'none', issues: [{ path: ['euros'] }] } },
    { reason: { name: 'CommandFailed', message: expect.stringMatching(/^there is no/) as string } },
    { value: 200 },
  ])
  expect(await firstValueFrom(client.commits(1))).toMatchObject({ command: { cents: 200 } })
})

it('the compiler names a wrong type and a missing field', () => {
  const code = `
    import { raft } from 'rxraft'
    import { memory } from 'rxraft/storage/memory'
    import { bank } from './spec/node/define/bank.ts'
    const node = raft({ id: 'a', machine: bank, storage: memory() })
    await node.apply({ type: 'depsit', to: 'ada', cents: 1 })
    await node.apply({ type: 'deposit', to: 'ada' })`
  expect(typeErrors([{ file: 'bank', line: 1, language: 'ts', marks: [], code }])).toEqual([
    expect.stringMatching(/Type '"depsit"' is not assignable .* Did you mean '"deposit"'\?$/),
    expect.stringContaining("Property 'cents' is missing"),
  ])
})
