import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { filter, firstValueFrom, lastValueFrom, type Subscription } from 'rxjs'
import type { RaftNode, Status } from 'rxraft'
import { connect } from 'rxraft/client'
import { serveClients } from 'rxraft/client/server'
import { waitForDirectory } from 'rxraft/storage/file'
import { expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { temporaryDirectories } from '../adapters/storage/directories.ts'
import { buggy, repaired } from '../node/comparison/servers.ts'
import { duringTest } from '../support/duringTest.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import * as present from './library.ts'
import { released } from '../../tools/rig/released.ts'

const directory = temporaryDirectories()
const members = ['a', 'b', 'c']
const addresses = async () => (await freePorts(3)).map((port) => `127.0.0.1:${port}`)

type Node = RaftNode<number | string, number, null, number>

const until = (node: Node, holds: (status: Status) => boolean) =>
  firstValueFrom(node.status$.pipe(filter(holds)))

/** Three servers on files and TCP, each with its own releases of rxraft and of the application. */
async function servers() {
  const root = directory()
  const peers = Object.fromEntries((await addresses()).map((address, i) => [members[i]!, address]))
  const nodes: Record<string, Node> = {}
  const running: Record<string, Subscription> = {}
  const problems = new Set<string>()
  const stop = async (id: string) => {
    // Earlier releases have no `stop`.
    await (nodes[id] as Partial<Node> | undefined)?.stop?.()
    running[id]?.unsubscribe()
  }
  onTestFinished(async () => void (await Promise.all(members.map(stop))))
  async function start(id: string, { raft, file, tcp }: typeof present, machine = buggy) {
    await stop(id)
    // Earlier releases do not say when they have released the directory.
    if (id in nodes) await waitForDirectory(join(root, id))
    const node = (nodes[id] = raft({
      id,
      members,
      machine,
      storage: file(join(root, id), { segmentSize: 1 << 20 }),
      transport: tcp({ id, cluster: 'shop', listen: peers[id]!, peers }),
      electionTimeout: [1_000, 1_500],
    }))
    node.trace$.subscribe((trace) => {
      if (trace.type === 'notice' && /bad-|diverged|differs/.test(trace.code))
        problems.add(`${id} ${trace.code}`)
    })
    running[id] = node.connect()
  }
  const readAll = () => Promise.all(members.map((id) => firstValueFrom(nodes[id]!.query(null))))
  const lead = (id: string) =>
    eventually(async () => {
      await Promise.allSettled(members.map((from) => lastValueFrom(nodes[from]!.transfer(id))))
      return (await firstValueFrom(nodes[id]!.status$)).role === 'leader' || undefined
    }, `${id} to lead`)
  return { nodes, lead, problems, start, readAll }
}

it.each(['0.1', '0.2'] as const)(
  'a server and a snapshot of version %s raise no alarm, and it reads the new data',
  async (release) => {
    const old = (await import(
      await released(fileURLToPath(new URL('library.ts', import.meta.url)), release)
    )) as typeof present
    const { nodes, lead, problems, start, readAll } = await servers()
    // Only a cluster that the old release has begun is sure to let its servers in.
    for (const id of members) await start(id, old)
    await readAll()
    for (const id of 'ab') await start(id, present)
    const round = async (sum: number) => {
      await expect(nodes.a!.apply('100')).rejects.toMatchObject({ code: 'command-failed' })
      await nodes.a!.apply(1)
      expect(await readAll()).toEqual([sum, sum, sum])
    }
    await lead('c')
    await round(1)
    // Only a leader of this version appends a barrier.
    const verify = () =>
      lead('a')
        .then(() => lastValueFrom(nodes.a!.verify({ timeout: 1_000 })))
        .catch(() => undefined)
    await eventually(
      async () => (await verify())?.missing.join() === 'c' || undefined,
      'the hashes of a and b',
    )
    for (const id of 'bc') await lastValueFrom(nodes[id]!.snapshot())
    await start('c', present)
    await round(2)
    for (const id of members)
      expect(await lastValueFrom(nodes[id]!.verify())).toMatchObject({ isEqual: true })
    await start('b', old)
    await round(3)
    await start('a', present, repaired)
    expect([await readAll(), [...problems]]).toEqual([[3, 3, 3], []])

    // Their digests begin at different entries, and the old server takes no side.
    await Promise.allSettled([nodes.a!.apply('100')])
    await until(nodes.c!, ({ difference }) => difference?.isOutvoted === false)
  },
)

it('clients leave a server that differs, and a repair of several chunks outlasts a restart', async () => {
  const { nodes, start, readAll } = await servers()
  const large = {
    ...buggy,
    snapshot: (sum: number) => [new Uint8Array(3 << 20), sum],
  }
  for (const id of members) await start(id, present, id === 'a' ? repaired : large)
  const listen = await addresses()
  members.forEach((id, i) =>
    duringTest(serveClients(nodes[id]!, { cluster: 'shop', listen: listen[i]! })),
  )
  await Promise.allSettled([nodes.a!.apply('100')])
  await until(
    nodes.a!,
    ({ difference, leader }) => difference?.isOutvoted === true && leader !== 'a',
  )
  await eventually(
    () =>
      firstValueFrom(nodes.b!.query(null))
        .then(() => firstValueFrom(nodes.c!.query(null)))
        .then(
          () => true,
          () => undefined,
        ),
    'the majority',
  )
  const client = connect({ servers: listen, cluster: 'shop', machine: buggy })
  onTestFinished(() => client.close())
  for (let i = 0; i < members.length; i++)
    expect(await firstValueFrom(client.query(null, { consistency: 'stale' }))).toBe(0)
  await lastValueFrom(nodes.a!.repair({ from: 'c' }))
  await start('a', present, repaired)
  expect(await readAll()).toEqual([0, 0, 0])
})
