import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { put, Writer, type Acknowledged } from './clients.ts'
import { released } from '../../tools/rig/released.ts'
import { Servers, type Server, whenApplied } from './servers.ts'
import { eventually } from '../../tools/rig/eventually.ts'

let program: string
let servers: Servers
let others: Servers

beforeAll(async () => {
  program = await released('kv/cli.ts')
})
beforeEach(async () => {
  servers = await Servers.create()
  others = await Servers.create()
})
afterEach(() => Promise.all([servers.close(), others.close()]))

interface Item {
  readonly key: string
  readonly version: number
  readonly value: string
}

/** Reads all keys from the server's own state. */
async function contentsOf({ http }: Server): Promise<Map<string, Item>> {
  const items = new Map<string, Item>()
  for (let after = ''; ;) {
    const query = new URLSearchParams({ after, limit: '1000', consistency: 'stale' })
    const response = await fetch(`${http}/kv?${query.toString()}`)
    const page = (await response.json()) as { items: readonly Item[]; more: boolean }
    for (const item of page.items) items.set(item.key, item)
    if (!page.more) return items
    after = page.items.at(-1)!.key
  }
}

async function expectAll(server: Server, acknowledged: readonly Acknowledged[]): Promise<void> {
  await whenApplied(server, Math.max(...acknowledged.map(({ index }) => index)))
  const contents = await contentsOf(server)
  const wrong = acknowledged.filter(({ key, value, index }) => {
    const item = contents.get(key)
    return item?.value !== value || item.version !== index
  })
  expect(wrong, `lost or changed at ${server.id}`).toEqual([])
}

/** Identity of the cluster in a directory. `undefined` until it is confirmed. */
function confirmedIn(directory: string): string | undefined {
  const path = join(directory, 'identity')
  if (!existsSync(path)) return undefined
  const { identity, confirmed } = JSON.parse(readFileSync(path, 'utf8')) as {
    identity?: string
    confirmed: boolean
  }
  return confirmed ? identity : undefined
}

test('a cluster of the first release is upgraded under load, server by server', async () => {
  // Start another cluster with the same name and the same server ids.
  for (const id of ['b', 'c']) others.start(id, { program })
  for (const id of servers.ids) servers.start(id, { program })
  await servers.leader()
  const writers = ['x', 'y'].map((name) => new Writer(name, servers.running))
  const acknowledged = (): Acknowledged[] => writers.flatMap((writer) => writer.acknowledged)

  const identities = (): unknown[] => servers.ids.map((id) => confirmedIn(join(servers.data, id)))

  /** Stops a server, starts it with another version, and waits until it has caught up. */
  const restart = async (id: string, signal: NodeJS.Signals, options = {}): Promise<void> => {
    await servers.stop(id, signal)
    const before = acknowledged().length
    await eventually(() => acknowledged().length > before + 50 || undefined, `writes without ${id}`)
    const last = acknowledged().at(-1)!.index
    await whenApplied(servers.start(id, options), last)
  }

  await eventually(() => acknowledged().length > 200 || undefined, 'writes')
  await restart('a', 'SIGTERM')
  await restart('b', 'SIGKILL')
  await restart('b', 'SIGTERM', { program })
  await restart('b', 'SIGTERM')
  // Until all servers are upgraded, the cluster has no identity.
  expect(identities()).toEqual([undefined, undefined, undefined])
  await restart('c', 'SIGKILL')

  await eventually(
    () => (identities().includes(undefined) ? undefined : true),
    'a confirmed identity in each directory',
  )
  expect(new Set(identities()).size).toBe(1)
  await restart('a', 'SIGTERM', { program })
  await restart('a', 'SIGKILL')
  expect(new Set(identities()).size).toBe(1)

  await servers.stop('c', 'SIGTERM')
  expect(await put(await others.leader(), 'other', 'cluster')).toBeDefined()
  await others.stop('c', 'SIGTERM')
  const stranger = servers.start('c', { data: join(others.data, 'c') })
  expect(await stranger.exited).toMatchObject({ code: 1 })
  expect(stranger.output()).toContain('belongs to a cluster without an identity')
  expect(stranger.output()).toContain('Give c its own directory')
  servers.start('c')

  await Promise.all(writers.map((writer) => writer.stop()))
  for (const server of servers.running.values()) await expectAll(server, acknowledged())
})
