import { cpSync, existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Writer, type Acknowledged } from './clients.ts'
import { Servers, type Server, whenApplied } from './servers.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { frozen } from '../support/frozen.ts'
import { writeStore } from '../../tools/freeze/store.ts'

let servers: Servers

beforeEach(async () => {
  servers = await Servers.create()
})
afterEach(() => servers.close())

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

test('a cluster of the first release gets an identity under load, and then refuses a stranger', async () => {
  const storeOf = (name: string) => frozen('0.1', name, (old) => writeStore(old, 'abc'))
  // The other cluster has the same name and the same server ids.
  const [own, other] = [await storeOf('store-abc'), await storeOf('other-store-abc')]
  cpSync(own.directory, servers.data, { recursive: true })
  for (const id of 'ab') servers.start(id)
  await servers.leader()
  const writers = ['x', 'y'].map((name) => new Writer(name, servers.running))
  const acknowledged = (): Acknowledged[] => writers.flatMap((writer) => writer.acknowledged)

  const identities = (): unknown[] => servers.ids.map((id) => confirmedIn(join(servers.data, id)))

  /** Stops a server, starts it again, and waits until it has caught up. */
  const restart = async (id: string, signal: NodeJS.Signals): Promise<void> => {
    await servers.stop(id, signal)
    const before = acknowledged().length
    await eventually(() => acknowledged().length > before + 50 || undefined, `writes without ${id}`)
    const last = acknowledged().at(-1)!.index
    await whenApplied(servers.start(id), last)
  }

  await eventually(() => acknowledged().length > 200 || undefined, 'writes')
  servers.start('c')

  await eventually(
    () => (identities().includes(undefined) ? undefined : true),
    'a confirmed identity in each directory',
  )
  expect(new Set(identities()).size).toBe(1)
  await restart('a', 'SIGKILL')
  expect(new Set(identities()).size).toBe(1)

  await servers.stop('c', 'SIGTERM')
  const stranger = servers.start('c', { data: join(other.directory, 'c') })
  expect(await stranger.exited).toMatchObject({ code: 1 })
  expect(stranger.output()).toContain('belongs to a cluster without an identity')
  expect(stranger.output()).toContain('Give c its own directory')
  servers.start('c')

  await Promise.all(writers.map((writer) => writer.stop()))
  for (const server of servers.running.values()) {
    await expectAll(server, acknowledged())
    expect(
      [...(await contentsOf(server)).values()].filter(({ key }) => /^(seats|bytes)/.test(key)),
    ).toMatchObject(own.value)
  }
})
