import { fileURLToPath, pathToFileURL } from 'node:url'
import { firstValueFrom } from 'rxjs'
import { memory } from 'rxraft/storage/memory'
import { network } from 'rxraft/transport/memory'
import { expect, it, onTestFinished } from 'vitest'
import { FLOOR } from '../../lib/protocol/requests/floors.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { freePort } from '../../tools/rig/ports.ts'
import { released, type Release } from '../../tools/rig/released.ts'
import { counter, Wire } from '../adapters/client/harness.ts'
import { releaseUnless } from '../support/releaseTier.ts'
import * as today from './clientLibrary.ts'

const RELEASES: readonly Release[] = [
  '0.1',
  '0.2',
  '101af34',
  '620b42d',
  '0.4',
  '0.5',
  '0.6',
  '0.7',
]

async function libraryOf(release: Release): Promise<typeof today> {
  const library = fileURLToPath(new URL('clientLibrary.ts', import.meta.url))
  return (await import(pathToFileURL(await released(library, release)).href)) as typeof today
}

const timing = { heartbeat: 20, electionTimeout: [200, 400], log: false } as const

for (const release of RELEASES) {
  const options = releaseUnless(release === '0.1' || release === '0.7')

  it(`a server of ${release} obeys a floor in the log of newer servers`, options, async () => {
    const [old, net, members] = [await libraryOf(release), network(), [...'abc']]
    const start = (library: typeof today, id: string, more = {}) => {
      const parts = { machine: counter, storage: memory(), transport: net.join(id) }
      const node = library.raft({ id, members, ...parts, ...timing, forward: true, ...more })
      const running = node.connect()
      onTestFinished(() => running.unsubscribe())
      return node
    }
    // The old servers begin the cluster, so it has their level.
    const [a, b] = [start(old, 'a'), start(old, 'b')]
    await eventually(() => firstValueFrom(a.leader$))
    const c = start(today, 'c', { electionTimeout: [20_000, 40_000] })
    await c.apply(1)
    const session = await c.promises.session()
    const send = (by: number, sequence: number, lowest: number) =>
      c.promises.propose(by, { request: { session, sequence, lowest } })
    await send(10, 1, FLOOR)
    await expect(send(100, 0, 0)).rejects.toMatchObject({ code: 'session-expired' })
    const counts = [a, b, c].map((node) => firstValueFrom(node.query('')))
    expect(await Promise.all(counts)).toEqual([11, 11, 11])
  })

  it(`a client sets a floor at a server of ${release}`, options, async () => {
    const [old, listen] = [await libraryOf(release), `127.0.0.1:${await freePort()}`]
    const node = old.raft({ id: 'a', machine: counter, storage: memory(), ...timing })
    const running = old.serveClients(node, { cluster: 'shop', listen }).subscribe()
    running.add(node.connect())
    const wire = await Wire.to(listen)
    const client = today.connect({ servers: [wire.address], cluster: 'shop' })
    onTestFinished(() => (client.close(), running.unsubscribe()))
    await client.apply(1)
    // The connection ends before it carries the command. A retry then stands for its late bytes.
    const givenUp$ = client.propose(100)
    wire.cut()
    givenUp$.subscribe().unsubscribe()
    expect(await client.apply(10)).toBe('counted to 11')
    const late = firstValueFrom(givenUp$)
    await expect(late).rejects.toMatchObject({ code: 'session-expired', outcome: 'unknown' })
    expect(await client.apply(1)).toBe('counted to 12')
  })
}
