import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Membership } from '../../kv/serve/membership/removal.ts'
import { get, put } from './clients.ts'
import { Servers } from './servers.ts'
import { eventually } from '../../tools/rig/eventually.ts'

let servers: Servers

beforeEach(async () => {
  servers = await Servers.create()
})
afterEach(() => servers.close())

/** Requests the members from each running server. */
const memberships = (): Promise<Membership[]> =>
  Promise.all(
    [...servers.running.values()].map(
      async ({ http }) => (await (await fetch(`${http}/members`)).json()) as Membership,
    ),
  )

const placesIn = ({ members = [] }: Partial<Membership>): string =>
  members.map(({ id, peer, http }) => `${id}=${peer},${http}`).join(' ')

const placesByOptions = (): string => servers.ids.map((id) => servers.memberOf(id)).join(' ')

/**
 * Waits until all servers have all new addresses in their logs. Resolves with the index of the
 * configuration.
 */
const settled = (): Promise<number> =>
  eventually(async () => {
    const all = await memberships()
    return all.every((membership) => placesIn(membership) === placesByOptions())
      ? all[0]!.index
      : undefined
  }, 'all to know where all are')

test('servers that all have new addresses update the configuration, once', async () => {
  servers.startAll()
  await put(await servers.leader(), 'x', 'before')
  // Change the members once, so that the addresses are in the log.
  const body = JSON.stringify({ priorities: { a: 1 } })
  const { http } = await servers.leader()
  expect((await fetch(`${http}/members`, { method: 'POST', body })).status).toBe(200)
  await Promise.all(servers.ids.map((id) => servers.stop(id, 'SIGTERM')))

  await servers.move()
  servers.startAll()
  await servers.leader()
  const index = await settled()
  for (const server of servers.running.values()) expect(await get(server, 'x')).toBe('before')

  await Promise.all(servers.ids.map((id) => servers.stop(id, 'SIGTERM')))
  servers.startAll()
  await put(await servers.leader(), 'x', 'after')
  expect(await settled()).toBe(index)
})
