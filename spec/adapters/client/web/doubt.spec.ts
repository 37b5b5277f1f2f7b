import { fileURLToPath, pathToFileURL } from 'node:url'
import { firstValueFrom } from 'rxjs'
import { connect } from 'rxraft/client'
import { expect, it } from 'vitest'
import { released, type Release } from '../../../../tools/rig/released.ts'
import { append, appended, evictSessions } from './appends.ts'
import { PATHS, VirtualSite } from './virtualSite.ts'

const MAX_SESSIONS = 4

async function connectOf(release: Release | 'today'): Promise<typeof connect> {
  if (release === 'today') return connect
  const library = fileURLToPath(new URL('../../../compatibility/clientLibrary.ts', import.meta.url))
  const { href } = pathToFileURL(await released(library, release))
  return ((await import(href)) as { connect: typeof connect }).connect
}

async function clientOfFollower(release: 'today' | '0.7') {
  const site = await VirtualSite.open(PATHS.ip_hash, {}, 1, { maxSessions: MAX_SESSIONS })
  const client = site.client({}, await connectOf(release))
  await site.settle(client.apply(append(1)))
  return { site, client }
}

it.for(['today', '0.7'] as const)(
  'a client of %s does not repeat a command whose session has expired between two attempts of a follower',
  async (release) => {
    const { site, client } = await clientOfFollower(release)
    site.deaf.add(site.home)
    const paid = client.apply(append(2)).catch((error: unknown) => error)
    await site.until(() => appended(site).includes(2))
    evictSessions(site, MAX_SESSIONS)
    await site.pass(50)
    site.deaf.clear()
    expect(await site.settle(paid)).toMatchObject({ code: 'session-expired', outcome: 'unknown' })
    expect(appended(site)).toEqual([1, 2])
  },
)

it.for(['today', '0.7'] as const)(
  'a client of %s repeats a command whose session has expired before its first attempt',
  async (release) => {
    const { site, client } = await clientOfFollower(release)
    evictSessions(site, MAX_SESSIONS)
    await site.pass(50)
    expect(await site.settle(client.apply(append(2)))).toBe(2)
  },
)

// These clients send commands only to a leader, which forwards them once it has lost its leadership.
it.for(['0.4', '0.6'] as const)(
  'a client of %s does not repeat a command whose session has expired between two attempts of a former leader',
  async (release) => {
    const site = await VirtualSite.open(PATHS.ip_hash, {}, 1, { maxSessions: MAX_SESSIONS })
    site.home = site.leader
    const client = site.client({ idleTimeout: 60_000 }, await connectOf(release))
    const send = (number: number) => firstValueFrom(client.propose(append(number)))
    await site.settle(send(1))
    site.partition([[site.home]])
    const paid = send(2).catch((error: unknown) => error)
    await site.until(() => site.leader !== site.home)
    site.losesReplies = true
    site.partition(undefined)
    await site.until(() => appended(site).includes(2))
    evictSessions(site, MAX_SESSIONS)
    await site.pass(50)
    site.losesReplies = false
    expect(await site.settle(paid)).toMatchObject({ code: 'session-expired', outcome: 'unknown' })
    expect(appended(site)).toEqual([1, 2])
  },
)

it('a full queue does not say that a command in doubt has no effect', async () => {
  const site = await VirtualSite.open(PATHS.ip_hash)
  const client = site.client({ maxWaiting: 1, timeout: 8_000 })
  await site.settle(client.apply(append(1)))
  site.unreachable.add('shop')
  for (const { stall } of site.dials) stall()
  const proposal$ = client.propose(append(2))
  await site.settle(firstValueFrom(proposal$).catch(() => undefined))
  void client.apply(append(3)).catch(() => undefined)
  const retried = site.settle(firstValueFrom(proposal$))
  await expect(retried).rejects.toMatchObject({ code: 'overloaded', outcome: 'unknown' })
})
