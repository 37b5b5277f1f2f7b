import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { firstValueFrom, lastValueFrom, retry, type Subscription } from 'rxjs'
import { filter } from 'rxjs'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { file, inspect, recoverCluster } from '../../adapters/storage/file.ts'
import { network } from '../../adapters/transport/memory.ts'
import { DiskLost } from '../../lib/protocol/errors.ts'
import { raft } from '../../node/raft.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { removeDirectory } from '../support/removeDirectory.ts'
import { released } from '../adapters/storage/directories.ts'

const codec = {
  encode: (text: string) => Buffer.from(text),
  decode: (bytes: Uint8Array) => Buffer.from(bytes).toString(),
}
const machine = {
  initial: 0,
  apply: (count: number, _: string) => [count + 1, count + 1] as const,
}

/** Servers with real files, on a network in memory. */
class Servers {
  readonly root = mkdtempSync(join(tmpdir(), 'rxraft-lost-'))
  readonly #net = network()
  readonly #running = new Map<string, Subscription>()

  directory(id: string): string {
    return join(this.root, id)
  }

  start(id: string, members: readonly string[], cluster = 'shop') {
    const storage = file(this.directory(id), {
      cluster,
      segmentSize: 16 << 10,
      unsafeNoFsync: true,
    })
    const timing = { electionTimeout: [300, 600] as const, heartbeat: 50 }
    const node = raft({
      id,
      members,
      codec,
      machine,
      storage,
      transport: this.#net.join(id),
      ...timing,
    })
    // Every error needs a handler: otherwise the process reports it as unhandled.
    const failure = lastValueFrom(node.status$).then(
      () => undefined,
      (error: unknown) => error,
    )
    this.#running.set(id, node.connect())
    return { node, failure }
  }

  stop(id: string): void {
    this.#running.get(id)!.unsubscribe()
    this.#running.delete(id)
  }

  close(): Promise<void> {
    for (const running of this.#running.values()) running.unsubscribe()
    return removeDirectory(this.root)
  }
}

type Node = ReturnType<Servers['start']>['node']

const put = (node: Node, text: string) =>
  lastValueFrom(node.propose(text).pipe(retry({ delay: 50, count: 200 })))

const whenLeads = (node: Node) =>
  firstValueFrom(
    node.status$.pipe(filter(({ role, commitIndex }) => role === 'leader' && commitIndex > 0)),
  )

const whenApplied = (node: Node, index: number) =>
  firstValueFrom(node.status$.pipe(filter(({ appliedIndex }) => appliedIndex >= index)))

const copy = (from: string, to: string): void =>
  cpSync(from, to, { recursive: true, filter: (path) => !path.endsWith('/lock') })

describe('a server with real files', () => {
  let servers: Servers

  beforeEach(() => {
    servers = new Servers()
  })
  afterEach(() => servers.close())

  /**
   * Starts a cluster in which `a` leads. Copies the directory of `c`, after which `c` acknowledges more
   * entries.
   */
  async function copied() {
    const ids = ['a', 'b', 'c']
    const nodes = ids.map((id) => servers.start(id, ids).node)
    const leader = await Promise.any(nodes.map((node) => whenLeads(node).then(() => node)))
    const follower = nodes.find((node) => node !== leader)!
    const { id } = follower
    const write = async (texts: string): Promise<void> => {
      for (const text of texts) await put(leader, text)
    }
    await write('12345')
    await whenApplied(follower, 6)
    servers.stop(id)
    const path = servers.directory(id)
    await released(path)
    copy(path, `${path}.old`)
    const again = servers.start(id, ids)
    await whenApplied(again.node, 6)
    await write('6789')
    await whenApplied(again.node, 10)
    // The leader receives its last acknowledgement before the next heartbeat.
    await firstValueFrom(again.node.status$.pipe(filter(({ commitIndex }) => commitIndex >= 10)))
    servers.stop(id)
    await released(path)
    return { id, ids, path, write }
  }

  it('a server with an old copy of its directory stops with a remedy, and the others go on [F24]', async () => {
    const { id, ids, path, write } = await copied()
    rmSync(path, { recursive: true })
    copy(`${path}.old`, path)
    const { failure } = servers.start(id, ids)
    const error = await failure
    expect(error).toBeInstanceOf(DiskLost)
    expect(error).toMatchObject({ code: 'disk-lost', id })
    expect((error as DiskLost).index).toBeGreaterThan((error as DiskLost).lastIndex)
    await write('more')
  })

  it('a server with an empty directory stops with a remedy [F23]', async () => {
    const { id, ids, path, write } = await copied()
    rmSync(path, { recursive: true })
    const error = await servers.start(id, ids).failure
    expect(error).toMatchObject({ code: 'disk-lost', id, lastIndex: 0 })
    await write('more')
  })

  it('a passive copy has the replicated entries, lacks the rest, and leads alone after a recovery [F25]', async () => {
    const { node: a } = servers.start('a', ['a'])
    await whenLeads(a)
    const { node: b } = servers.start('b', [])
    await lastValueFrom(a.change({ learners: ['b'] }))
    for (const text of '12345') await put(a, text)
    const { commitIndex } = await firstValueFrom(a.status$)
    await whenApplied(b, commitIndex)
    // The follower saves its entries a little later.
    const isOnDisk = async () =>
      ((await inspect(servers.directory('b'))).entries?.last ?? 0) >= commitIndex
    await eventually(isOnDisk)
    servers.stop('b')
    // The active server goes on while the passive one is away. These writes can be lost.
    for (const text of '678') await put(a, text)
    servers.stop('a')

    const recovered = await retrying(() =>
      recoverCluster(servers.directory('b'), { cluster: 'shop-2', id: 'b' }),
    )
    expect(recovered.from).toBe('shop')
    const { node } = servers.start('b', [], 'shop-2')
    await whenLeads(node)
    await whenApplied(node, recovered.index)
    // The old cluster acknowledged eight writes, and the passive copy has five.
    expect(await put(node, 'new')).toMatchObject({ result: 6 })
  })
})

/** A server releases its directory a moment after it has stopped. */
async function retrying<T>(act: () => Promise<T>): Promise<T> {
  for (let i = 0; ; i++) {
    try {
      return await act()
    } catch (error) {
      if ((error as { code?: string }).code !== 'directory-locked' || i > 500) throw error
      await new Promise((resolve) => setImmediate(resolve))
    }
  }
}
