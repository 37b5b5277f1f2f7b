import {
  catchError,
  concatWith,
  EMPTY,
  firstValueFrom,
  mergeMap,
  of,
  Subject,
  switchMap,
} from 'rxjs'
import { describe, expect, it } from 'vitest'
import { releaseUnless } from '../../../support/releaseTier.ts'
import { append, appended } from './appends.ts'
import { SLOW } from './virtualLink.ts'
import { PATHS, VirtualSite, type Path } from './virtualSite.ts'

type Client = ReturnType<VirtualSite['client']>

/** The client has a session, and its bytes are held back from then on. */
async function stalledClient(path: Path, options: Parameters<typeof VirtualSite.open>[1] = {}) {
  const site = await VirtualSite.open(path, options)
  const client = site.client({ timeout: 60_000 })
  await site.settle(client.apply(append(1)))
  const stalled = site.dials.map(({ stall }) => stall())
  const deliver = async (): Promise<void> => {
    for (const next of stalled) next()
    await site.pass(1_500)
  }
  return { site, client, deliver }
}

const nothing = (): void => undefined

/** Each gives up the command 2, and resolves with the result of the command 3. */
const WAYS: Record<string, (client: Client, site: VirtualSite) => Promise<unknown>> = {
  'an unsubscribe by switchMap': async (client, site) => {
    const number$ = new Subject<number>()
    const saved = firstValueFrom(number$.pipe(switchMap((it) => client.propose(append(it)))))
    number$.next(2)
    await site.pass(100)
    number$.next(3)
    return saved
  },
  'an abort': async (client, site) => {
    const abort = new AbortController()
    const first = client.apply(append(2), { signal: abort.signal }).catch(nothing)
    await site.pass(100)
    abort.abort()
    await first
    return client.apply(append(3))
  },
  'a timeout': (client) =>
    firstValueFrom(
      client.propose(append(2), { timeout: 100 }).pipe(
        catchError(() => EMPTY),
        concatWith(client.propose(append(3))),
      ),
    ),
  'a timeout while no server can be reached': async (client, site) => {
    for (const host of ['shop', ...site.running.keys()]) site.unreachable.add(host)
    await site.settle(client.apply(append(2), { timeout: 8_000 }).catch(nothing))
    site.unreachable.clear()
    return client.apply(append(3))
  },
}

describe.for(['round robin', 'ip_hash', 'direct'] as const)('through %s', (path) => {
  for (const [way, giveUp] of Object.entries(WAYS)) {
    const title = `a command is not applied after a later one, after ${way}`
    it(title, releaseUnless(path === 'round robin'), async () => {
      const { site, client, deliver } = await stalledClient(PATHS[path])
      const saved = giveUp(client, site)
      let isSaved = false
      void saved.finally(() => (isSaved = true))
      await site.until(() => isSaved)
      await deliver()
      expect(appended(site)).toEqual([1, 3])
    })
  }
})

const path = PATHS['round robin']

it('an earlier command that is still awaited is applied, and leaves no gap for one that was given up', async () => {
  const { site, client, deliver } = await stalledClient(path)
  const calls = [2, 3, 4].map((it) => client.apply(append(it), it === 3 ? { timeout: 100 } : {}))
  const ends = await site.settle(Promise.allSettled(calls))
  await deliver()
  expect(ends.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled'])
  expect(appended(site)).toEqual([1, 2, 4])
})

it('the order holds if a check refuses the first later command', async () => {
  const command = (it: unknown) => (it as { number: number }).number !== 3
  const { site, client, deliver } = await stalledClient(path, { allow: { command } })
  await site.settle(client.apply(append(2), { timeout: 100 }).catch(nothing))
  await site.until(() => site.dials.length > 1)
  await site.settle(Promise.allSettled([3, 4].map((it) => client.apply(append(it)))))
  await deliver()
  expect(appended(site)).toEqual([1, 4])
})

it('a command whose second attempt is refused is not applied after a later one', async () => {
  let isRefusing = true
  const command = (it: unknown) => (it as { number: number }).number !== 2 || !isRefusing
  const { site, client, deliver } = await stalledClient(path, { allow: { command } })
  const refused = site.settle(client.apply(append(2)))
  await expect(refused).rejects.toMatchObject({ code: 'rejected', outcome: 'unknown' })
  isRefusing = false
  await site.settle(client.apply(append(3)))
  await deliver()
  expect(appended(site)).toEqual([1, 3])
})

it('later commands keep their order if a server refuses one that was given up', async () => {
  const site = await VirtualSite.open(path, { maxRequests: 1 })
  site.speed = SLOW
  const client = site.client({ timeout: 60_000 })
  await site.settle(client.apply(append(1)))
  const calls = [client.apply(append(2)), client.apply(append(3), { timeout: 100 }).catch(nothing)]
  for (const number of [4, 5]) {
    await site.pass(0.6 * SLOW.roundTrip)
    calls.push(client.apply(append(number)))
  }
  await site.settle(Promise.all(calls))
  expect(appended(site)).toEqual([1, 2, 4, 5])
})

describe('a retry after a later command', () => {
  it('is applied once, before the commands that follow it, if no earlier attempt was', async () => {
    const { site, client, deliver } = await stalledClient(path)
    const proposals = [2, 3].map((it) => client.propose(append(it), { timeout: 1_000 }))
    await site.settle(Promise.allSettled(proposals.map((it) => firstValueFrom(it))))
    await site.settle(client.apply(append(4)))
    const calls = [...proposals, client.propose(append(5))].map((it) => firstValueFrom(it))
    await site.settle(Promise.all(calls))
    await deliver()
    expect(appended(site)).toEqual([1, 4, 2, 3, 5])
  })

  it('gets the result of an earlier attempt whose response was lost', async () => {
    const site = await VirtualSite.open(path)
    const client = site.client({ timeout: 60_000 })
    await site.settle(client.apply(append(1)))
    const proposal$ = client.propose(append(2), { timeout: 1_000 })
    const first = firstValueFrom(proposal$).catch(({ code }: { code: string }) => code)
    await site.until(() => appended(site).includes(2))
    for (const dial of site.dials) dial.isDead = true
    expect([await site.settle(first), appended(site)]).toEqual(['timeout', [1, 2]])
    await site.settle(client.apply(append(3)))
    expect(await site.settle(firstValueFrom(proposal$))).toMatchObject({ result: 2 })
    expect(appended(site)).toEqual([1, 2, 3])
  })
})

it('commands wait for no round trip of others once the order is safe again', async () => {
  const { site, client } = await stalledClient(path)
  await site.settle(client.apply(append(2), { timeout: 100 }).catch(nothing))
  await site.settle(client.apply(append(3)))
  const { up } = site.dials.at(-1)!
  const before = up.writes
  const all$ = of(4, 5, 6, 7, 8, 9).pipe(mergeMap((it) => client.propose(append(it))))
  await site.settle(all$.forEach(nothing))
  expect(up.writes - before).toBeLessThan(3)
})
