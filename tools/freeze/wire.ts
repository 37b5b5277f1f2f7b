// Records what the peers, the clients and the servers of any release send first.
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { once } from 'node:events'
import { connect, createServer, type AddressInfo } from 'node:net'
import { filter, firstValueFrom, Subscription } from 'rxjs'
import { waitForDirectory } from 'rxraft/storage/file'
import { eventually } from '../rig/eventually.ts'
import { freePort } from '../rig/ports.ts'
import { releasesFrom } from '../rig/released.ts'
import type { Old } from './fixture.ts'

const machine = {
  initial: 0,
  apply: (sum: number, by: number) => [sum + by, sum + by] as const,
  query: (sum: number, _: null) => sum,
}

/** Opens a proxy for a free port, which records the chunks of its first connection. */
async function tap(running: Subscription) {
  const port = await freePort()
  const [there, back]: [Buffer[], Buffer[]] = [[], []]
  const proxy = createServer((near) => {
    const far = connect(port, '127.0.0.1')
    near.on('data', (chunk: Buffer) => there.push(chunk)).pipe(far)
    far.on('data', (chunk: Buffer) => back.push(chunk)).pipe(near)
    running.add(() => [near, far].forEach((it) => it.on('error', () => undefined).destroy()))
  }).listen(0, '127.0.0.1')
  await once(proxy, 'listening')
  running.add(() => proxy.close())
  const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`
  return { listen: `127.0.0.1:${port}`, address, there, back }
}

/** Resolves with the chunks in hex: of the peer `a` to `b`, of a client, and of its server. */
export async function recordWire({ release, library, directory }: Old) {
  const running = new Subscription()
  const [peers, clients] = [await tap(running), await tap(running)]
  async function start(id: string, listen: string, others: Record<string, string>) {
    const transport = library.tcp({ id, cluster: 'shop', listen, peers: others })
    const electionTimeout = id === 'a' ? ([500, 600] as const) : ([60_000, 90_000] as const)
    const storage = library.file(join(directory, id), { segmentSize: 1 << 16 })
    const node = library.raft({
      id,
      members: [...'ab'],
      machine,
      storage,
      transport,
      electionTimeout,
    })
    const listening$ = node.trace$.pipe(
      filter((it) => it.type === 'notice' && it.code === 'listening'),
    )
    const isListening = firstValueFrom(listening$)
    running.add(node.connect())
    await isListening
    return node
  }
  await start('b', peers.listen, {})
  const a = await start('a', `127.0.0.1:${await freePort()}`, { b: peers.address })
  await firstValueFrom(a.leader$.pipe(filter(Boolean)))
  await new Promise((listening) =>
    running.add(
      library
        .serveClients(a, {
          allow: { command: () => true, query: () => true },
          cluster: 'shop',
          listen: clients.listen,
        })
        .subscribe(listening),
    ),
  )
  const client = library.connect({ servers: [clients.address], cluster: 'shop', machine })
  await firstValueFrom(client.query(null))
  if (releasesFrom('101af34').includes(release)) {
    running.add(a.verify().subscribe({ error: () => undefined }))
    await eventually(() => /"(question|report)"/.test(String(Buffer.concat(peers.there))))
  }
  const hex = (chunks: readonly Buffer[]) => chunks.map((it) => it.toString('hex'))
  const recorded = { peer: hex(peers.there), client: hex(clients.there), server: hex(clients.back) }
  client.close()
  running.unsubscribe()
  for (const id of 'ab') {
    await waitForDirectory(join(directory, id))
    rmSync(join(directory, id), { recursive: true })
  }
  return recorded
}
