import { join } from 'node:path'
import { filter, firstValueFrom } from 'rxjs'
import { raft, combine, restoreCluster } from 'rxraft'
import { coordinate, coordination } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { replica } from 'rxraft/replica'
import { file, recoverCluster } from 'rxraft/storage/file'
import { expect, it, onTestFinished } from 'vitest'
import { tcp } from 'rxraft/transport/tcp'
import { authority } from '../adapters/transport/certificates.ts'
import {
  counter as machine,
  kept,
  newDirectory,
  places,
  secret,
  withVoters,
} from '../extensions/replica/support.ts'
import { frozen } from '../support/frozen.ts'
import { runOld } from '../support/oldClusters.ts'

it('a cluster of 0.2 becomes replicas one server at a time, with its ids and data, and then heals', async () => {
  const [members, cluster] = [['a', 'b', 'c'], 'shop']
  const { directory } = await frozen('0.2', 'counter', (old) =>
    runOld(old, 'abc', { machine, cluster, priorities: { a: 1 } }, (a) => a.apply(0)),
  )
  const all = (await places(3)).map((it, i) => ({ ...it, directory: join(directory, members[i]!) }))
  const peers = Object.fromEntries(members.map((id, i) => [id, all[i]!.listen]))
  const servers = members.map((id, i) => {
    const storage = file(all[i]!.directory, { ...all[i]!.file, cluster })
    const transport = tcp({ id, cluster, secret, peers, listen: peers[id]! })
    const node = raft({
      id,
      members,
      machine,
      storage,
      transport,
      priorities: { a: 1 },
      log: false,
    })
    const running = node.connect()
    onTestFinished(() => running.unsubscribe())
    return { node, running }
  })
  for (const { node } of servers) await node.apply(1)
  const adopt = (i: number) => {
    servers[i]!.running.unsubscribe()
    return kept(replica({ ...all[i]!, machine, cluster }))
  }

  servers[0]!.running.unsubscribe()
  await expect(replica({ ...all[0]!, machine })).rejects.toThrow('"shop" on every replica')
  const a = await adopt(0)
  await firstValueFrom(a.members$.pipe(filter(({ wantedVoters }) => wantedVoters === 3)))
  expect(await servers[2]!.node.apply(1)).toBe(4)
  const b = await adopt(1)
  expect(await b.apply(1)).toBe(5)
  const c = await adopt(2)
  expect(await c.apply(1)).toBe(6)
  expect([a.id, b.id, c.id]).toEqual(members)

  await firstValueFrom(c.members$.pipe(filter(({ addresses }) => 'c' in addresses)))
  await c.leave()
  const fresh = await kept(replica({ ...all[2]!, directory: newDirectory(), machine, cluster }))
  await fresh.ready()
  expect(new Set((await withVoters(fresh, 3)).voters)).toEqual(new Set(['a', 'b', fresh.id]))
  expect(await fresh.apply(1)).toBe(7)
})

it('a restored backup grows to three voters, and so does a recovered survivor', async () => {
  const source = await kept(replica({ machine, directory: newDirectory() }))
  await source.ready()
  await source.apply(5)
  const all = await places(3)
  const { directory } = all[0]!
  await restoreCluster(file(directory), { backup: source.backup(), id: 'a' })

  const grow = async (cluster: string, expected: number): Promise<void> => {
    const nodes = await Promise.all(
      all.map((place, i) =>
        kept(
          replica({
            ...place,
            machine,
            cluster,
            bootstrap: false,
            directory: i === 0 ? directory : newDirectory(),
          }),
        ),
      ),
    )
    await Promise.all(nodes.map((node) => node.ready()))
    expect((await withVoters(nodes[0]!, 3)).voters).toEqual(nodes.map(({ id }) => id).sort())
    await nodes[0]!.apply(1)
    expect(await nodes[1]!.apply(0)).toBe(expected)
    await Promise.all(nodes.map((node) => node.stop()))
  }
  await grow('restored', 6)
  await recoverCluster(directory, { cluster: 'recovered', id: 'a' })
  await grow('recovered', 7)
})

it('replicas with one certificate find their own addresses, and a standby works on jobs', async () => {
  const tls = authority().issue(['raft://rxraft/*'])
  const all = await places(4)
  const nodes = await Promise.all(
    all.map((place) =>
      kept(
        replica({
          ...place,
          listen: place.listen.replace('127.0.0.1', '0.0.0.0'),
          secret: undefined,
          tls,
          machine: combine(coordination),
        }),
      ),
    ),
  )
  await Promise.all(nodes.map((node) => node.ready()))
  const { learners, addresses } = await firstValueFrom(
    nodes[0]!.members$.pipe(filter((it) => it.learners.length === 1)),
  )
  expect(nodes.map(({ id }) => addresses[id])).toEqual(all.map(({ listen }) => listen))
  expect(nodes[0]!.tools.describe().certificates).not.toHaveLength(0)
  const queues = nodes.map((node) => coordinate(node).queue<string>('mails'))
  const standby = queues[nodes.findIndex(({ id }) => id === learners[0])]!
  const working = standby.work(({ value }) => `sent to ${value}`).subscribe()
  onTestFinished(() => working.unsubscribe())
  expect(await queues[0]!.result(await queues[0]!.add('Ada'))).toBe('sent to Ada')
})

it('replicas with SQLite bootstrap, and replace a lost disk from a snapshot', async () => {
  const all = await places(3)
  const start = (place: (typeof all)[number]) => {
    const notes = sqlite(join(place.directory, 'notes.db'), {
      migrations: ['create table note (id integer primary key, text text)'],
      apply: (db, text: string) => db.get('insert into note (text) values (?) returning id', text),
    })
    return kept(replica({ ...place, machine: notes, snapshotTailBytes: 0 }))
  }
  const nodes = await Promise.all(all.map(start))
  for (const node of nodes) await node.apply('milk')
  for (const node of nodes) await firstValueFrom(node.snapshot())
  await nodes[2]!.stop()
  const fresh = await start({ ...all[2]!, directory: newDirectory() })
  await fresh.ready()
  expect(await fresh.apply('bread')).toEqual({ id: 4 })
})
