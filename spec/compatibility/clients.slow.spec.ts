import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { filter, firstValueFrom, lastValueFrom, Subscription } from 'rxjs'
import { memory } from 'rxraft/storage/memory'
import { network } from 'rxraft/transport/memory'
import { expect, it, onTestFinished } from 'vitest'
import { eventually } from '../../tools/rig/eventually.ts'
import { freePorts } from '../../tools/rig/ports.ts'
import { libraryOf, type Library } from '../../tools/rig/released.ts'
import { ALL, traces, yes } from '../adapters/client/allowRig.ts'
import { counter, Wire } from '../adapters/client/harness.ts'
import * as today from '../../tools/rig/library.ts'
import { ALLOW_ALL } from '../support/allowAll.ts'
import { removeDirectory } from '../support/removeDirectory.ts'

function clientOf({ connect }: Library, servers: readonly string[]) {
  const client = connect({
    servers,
    cluster: 'shop',
    machine: counter,
    timeout: 60_000,
  })
  onTestFinished(() => client.close())
  return { client, add: async (by: number) => (await firstValueFrom(client.propose(by))).result }
}

/** Three servers of 0.9, each of which can be replaced by one of today. */
async function clusterOf(machineOf: (library: Library, id: string) => object = () => counter) {
  const old = await libraryOf()
  const members = [...'abc']
  const ports = await freePorts(3)
  const addresses = ports.map((port) => `127.0.0.1:${port}`)
  const net = network()
  const storages = members.map(() => memory())
  const running = members.map(() => new Subscription())
  onTestFinished(() => running.forEach((it) => it.unsubscribe()))
  function start(i: number, library: Library, options = {}) {
    running[i]!.unsubscribe()
    const id = members[i]!
    const machine = machineOf(library, id) as typeof counter
    const node = library.raft({
      ...{ id, members, machine, storage: storages[i]!, transport: net.join(id) },
      heartbeat: 20,
      electionTimeout: [200, 400],
      log: false,
    })
    running[i] = library
      .serveClients(node, { allow: ALLOW_ALL, cluster: 'shop', listen: addresses[i]!, ...options })
      .subscribe()
    running[i].add(node.connect())
    return node
  }
  const nodes = members.map((_, i) => start(i, old))
  async function lead(i: number): Promise<void> {
    await nodes[i]!.ready()
    await eventually(async () => {
      const id = (await firstValueFrom(nodes[i]!.leader$))?.id
      if (id === members[i]) return true
      if (id) await lastValueFrom(nodes[members.indexOf(id)]!.transfer(members[i])).catch(yes)
    })
  }
  async function upgrade(i: number, options: object): Promise<void> {
    await lead((i + 1) % 3)
    await nodes[i]!.promises.snapshot()
    nodes[i] = start(i, today, options)
    await lead(i)
  }
  return { old, addresses, nodes, upgrade, lead }
}

it('old and new clients lose no command in a rolling upgrade from 0.9', async () => {
  const { old, addresses, nodes, upgrade } = await clusterOf()
  let isUpgraded = false
  const results: string[] = []
  const callers = [old, today].flatMap((library) => {
    const { add } = clientOf(library, addresses)
    return [1, 2, 3].map(async () => {
      do results.push(await add(1))
      while (!isUpgraded)
    })
  })
  const upgrading = async () => {
    for (const i of [0, 1, 2]) {
      const count = results.length
      await eventually(() => results.length > count + 20)
      await upgrade(i, { allow: ALL })
    }
    isUpgraded = true
  }
  await Promise.all([upgrading(), ...callers])
  expect(new Set(results).size).toBe(results.length)
  expect(await nodes[0]!.read('')).toBe(results.length)
})

it('a client writes and acknowledges through a new follower of a leader of 0.9', async () => {
  const machine: typeof counter = {
    ...counter,
    apply: (count, size) => [count + 1, 'x'.repeat(size)],
  }
  const { old, addresses, nodes, upgrade, lead } = await clusterOf(() => machine)
  await upgrade(0, {})
  await lead(1)
  const wire = await Wire.to(addresses[0]!)
  const { client, add } = clientOf(today, [wire.address])
  const { index } = await firstValueFrom(client.propose(100_000))
  await eventually(async () => (await traces(nodes[1]!)).lastIndex > index)
  wire.isDeaf = true
  const repeated = add(2)
  await eventually(async () => (await nodes[1]!.read('')) === 2)
  wire.isDeaf = false
  wire.moveTo(addresses[1]!)
  expect([await repeated, await clientOf(old, addresses).add(3)]).toEqual(['xx', 'xxx'])
  expect(await Promise.all(nodes.map((node) => node.read('')))).toEqual([3, 3, 3])
})

it('a client reconnects to servers of 0.9, and names their refusal', async () => {
  const { addresses } = await clusterOf()
  const { client, add } = clientOf(today, addresses)
  await add(1)
  const before = add(1)
  client.reconnect()
  expect(await Promise.all([before, add(1)])).toEqual(['counted to 2', 'counted to 3'])
  const stranger = today.connect({ servers: addresses, cluster: 'bank' })
  onTestFinished(() => stranger.close())
  const refused$ = stranger.connection$.pipe(filter(({ state }) => state === 'refused'))
  expect((await firstValueFrom(refused$)).code).toBe('cluster')
})

/** Notes the class of the bytes in each command, and what the codec makes of an object whose field it lacks. */
const withCodecOf = ({ msgpack }: Library) => ({
  initial: [] as string[],
  apply(all: string[], bytes: Uint8Array) {
    let inner = 'refused'
    try {
      inner = msgpack()
        .encode(Object.assign([Buffer.from(bytes)], { lost: 1 }))
        .join()
    } catch {
      // From level 8 on.
    }
    return [[...all, `${bytes.constructor.name} ${inner}`], null]
  },
  query: (all: string[]) => all,
})

it('a Buffer gives the same state beside servers of 0.9, and keeps its class from level 8 on', async () => {
  const { addresses, nodes, upgrade } = await clusterOf(withCodecOf)
  const { client } = clientOf(today, addresses)
  const send = () => client.apply(Buffer.of(7) as never)
  const states = () => Promise.all(nodes.map((node) => node.read('all')))
  const asIn09 = 'Uint8Array 145,196,1,7'
  await send()
  await upgrade(0, {})
  await send()
  expect(await states()).toEqual(nodes.map(() => [asIn09, asIn09]))
  for (const i of [1, 2]) await upgrade(i, {})
  await eventually(() => nodes[2]!.promises.seal(8).then(yes, () => false))
  await send()
  expect(await states()).toEqual(nodes.map(() => [asIn09, asIn09, 'Buffer refused']))
})

it('a database gets a Buffer as servers of 0.9 do, until level 8', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-'))
  onTestFinished(() => removeDirectory(directory))
  const { addresses, nodes, upgrade } = await clusterOf(({ sqlite }, id) =>
    sqlite(join(directory, `${id}.db`), {
      apply: (_, bytes: Uint8Array) => bytes.constructor.name,
    }),
  )
  const { client } = clientOf(today, addresses)
  const send = () => client.apply(Buffer.of(7) as never)
  await upgrade(0, {})
  expect(await nodes[0]!.apply(Buffer.of(7) as never)).toBe('Uint8Array')
  for (const i of [1, 2]) await upgrade(i, {})
  await eventually(() => nodes[2]!.promises.seal(8).then(yes, () => false))
  expect(await send()).toBe('Buffer')
})
