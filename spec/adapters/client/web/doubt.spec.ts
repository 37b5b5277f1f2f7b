import { firstValueFrom } from 'rxjs'
import { connect } from 'rxraft/client'
import { expect, it } from 'vitest'
import { libraryOf } from '../../../../tools/rig/released.ts'
import { append, appended, evictSessions } from './appends.ts'
import { PATHS, VirtualSite } from './virtualSite.ts'

const MAX_SESSIONS = 4

async function clientOfFollower(release: 'today' | '0.9') {
  const site = await VirtualSite.open(PATHS.ip_hash, {}, 1, { maxSessions: MAX_SESSIONS })
  const client = site.client({}, release === 'today' ? connect : (await libraryOf()).connect)
  await site.settle(client.apply(append(1)))
  return { site, client }
}

it.for(['today', '0.9'] as const)(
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

it.for(['today', '0.9'] as const)(
  'a client of %s repeats a command whose session has expired before its first attempt',
  async (release) => {
    const { site, client } = await clientOfFollower(release)
    evictSessions(site, MAX_SESSIONS)
    await site.pass(50)
    expect(await site.settle(client.apply(append(2)))).toBe(2)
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
