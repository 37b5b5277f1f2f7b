import { fileURLToPath, pathToFileURL } from 'node:url'
import { filter, firstValueFrom, lastValueFrom, Subscription } from 'rxjs'
import { memory } from 'rxraft/storage/memory'
import { network } from 'rxraft/transport/memory'
import { describe, expect, it, onTestFinished } from 'vitest'
import { eventually } from '../../tools/rig/eventually.ts'
import { freePorts } from '../../tools/rig/ports.ts'
import { released, type Release } from '../../tools/rig/released.ts'
import { ALL, traces, yes } from '../adapters/client/allowRig.ts'
import { counter, TestCluster, Wire } from '../adapters/client/harness.ts'
import * as today from './clientLibrary.ts'

type Library = typeof today

async function libraryOf(release: Release): Promise<Library> {
  const bundle = await released(
    fileURLToPath(new URL('clientLibrary.ts', import.meta.url)),
    release,
  )
  return (await import(pathToFileURL(bundle).href)) as Library
}

function clientOf({ connect }: Library, servers: readonly string[], timeout = 60_000) {
  const client = connect({
    servers,
    cluster: 'shop',
    machine: counter,
    timeout,
  })
  onTestFinished(() => client.close())
  return { client, add: async (by: number) => (await firstValueFrom(client.propose(by))).result }
}

describe.each(['0.1', '0.5'] as const)('a client of %s', (release) => {
  it('is refused by `allow` with the remedy, and writes nothing', async () => {
    const sites = await TestCluster.open('a', { allow: ALL })
    const { client, add } = clientOf(await libraryOf(release), sites.addresses)
    const before = await traces(sites.all[0]!.node)
    await expect(add(1)).rejects.toThrow('add a function `oldClient`')
    await expect(firstValueFrom(client.query(''))).rejects.toThrow('add a function `oldClient`')
    expect(await traces(sites.all[0]!.node)).toEqual(before)
  })

  it.each([['`oldClient`', { allow: { ...ALL, oldClient: yes } }]])(
    'keeps its session with %s when a response is lost',
    async (_, options) => {
      const sites = await TestCluster.open('a', options)
      const wire = await Wire.to(sites.addresses[0]!)
      const { add } = clientOf(await libraryOf(release), [wire.address])
      await add(1)
      wire.isDeaf = true
      const second = add(1)
      await eventually(() => sites.all[0]!.node.history(1).length === 2)
      wire.isDeaf = false
      wire.cut()
      expect([await second, await add(1)]).toEqual(['counted to 2', 'counted to 3'])
    },
  )
})

/** Three servers of a release, each of which can be replaced by one of today. */
async function clusterOf(release: Release, machine = counter) {
  const old = await libraryOf(release)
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
    const node = library.raft({
      ...{ id, members, machine, storage: storages[i]!, transport: net.join(id) },
      heartbeat: 20,
      electionTimeout: [200, 400],
      log: false,
    })
    running[i] = library
      .serveClients(node, { cluster: 'shop', listen: addresses[i]!, ...options })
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
    // The snapshot of an old server has no owners.
    await nodes[i]!.promises.snapshot()
    nodes[i] = start(i, today, options)
    await lead(i)
  }
  return { old, addresses, nodes, upgrade, lead }
}

it.each([
  ['no check', '0.5', {}],
  ['`allow`', '0.6', { allow: ALL }],
  ['`allow`', '0.7', { allow: ALL }],
  ['`allow`', '0.8', { allow: ALL }],
  [
    'the two functions for an upgrade',
    '0.5',
    { allow: { ...ALL, oldClient: yes, oldSession: yes } },
  ],
] as const)(
  'with %s, old and new clients lose no command in a rolling upgrade from %s',
  async (_, release, options) => {
    const { old, addresses, nodes, upgrade } = await clusterOf(release)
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
        await upgrade(i, options)
      }
      isUpgraded = true
    }
    await Promise.all([upgrading(), ...callers])
    expect(new Set(results).size).toBe(results.length)
    expect(await nodes[0]!.read('')).toBe(results.length)
  },
)

it('without `oldSession`, a client leaves the session that a server of 0.5 has opened', async () => {
  const { addresses, nodes, upgrade } = await clusterOf('0.5')
  const { add } = clientOf(today, addresses)
  await add(1)
  await upgrade(0, { allow: ALL })
  const before = await traces(nodes[0]!)
  expect(await add(1)).toBe('counted to 2')
  expect((await traces(nodes[0]!)).sessions).toBe(before.sessions + 1)
})

it('a live query says that servers of 0.5 lack it, and runs on the first upgraded one', async () => {
  const { addresses, upgrade, lead } = await clusterOf('0.5')
  const impatient = clientOf(today, addresses, 500).client
  await impatient.read('', { timeout: 60_000 })
  await expect(firstValueFrom(impatient.liveQuery(''))).rejects.toThrow(
    'runs rxraft 0.5 or earlier, which has no liveQuery for clients: upgrade it',
  )
  const { client, add } = clientOf(today, addresses)
  const answers: number[] = []
  client.liveQuery('').subscribe((count) => answers.push(count))
  await upgrade(0, {})
  await eventually(() => answers.length > 0)
  await lead(1)
  await add(1)
  await eventually(() => answers.length > 1)
  expect(answers).toEqual([0, 1])
})

it.each(['0.5', '0.6', '0.7', '0.8'] as const)(
  'a client writes and acknowledges through a new follower of a leader of %s',
  async (release) => {
    const machine: typeof counter = {
      ...counter,
      apply: (count, size) => [count + 1, 'x'.repeat(size)],
    }
    const { old, addresses, nodes, upgrade, lead } = await clusterOf(release, machine)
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
  },
)

it.each(['0.5', '0.7', '0.8'] as const)(
  'a client reconnects to servers of %s, and names their refusal',
  async (release) => {
    const { addresses } = await clusterOf(release)
    const { client, add } = clientOf(today, addresses)
    await add(1)
    const before = add(1)
    client.reconnect()
    expect(await Promise.all([before, add(1)])).toEqual(['counted to 2', 'counted to 3'])
    const stranger = today.connect({ servers: addresses, cluster: 'bank' })
    onTestFinished(() => stranger.close())
    const refused$ = stranger.connection$.pipe(filter(({ state }) => state === 'refused'))
    expect((await firstValueFrom(refused$)).code).toBe('cluster')
  },
)
