import { concatMap, delay, firstValueFrom, of, pipe } from 'rxjs'
import { Diverged, type Storage } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import type { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { expect, it } from 'vitest'
import { repaired, Servers, type Sum } from './servers.ts'
import { cursorAt } from '../../support/cursorAt.ts'

const honest: Sum = { ...repaired, fingerprint: (sum) => sum }
const greedy: Sum = {
  ...honest,
  apply: (sum, by, context) => repaired.apply(sum, by === 500 ? 501 : by, context),
}

/** `c` has one cent too much, and knows it. */
function differing(): Servers {
  const servers = new Servers(honest, { fingerprintEntries: 4, snapshotTailBytes: 0 })
  servers.start(greedy, 'c')
  for (const by of [500, 1, 1, 1, 1]) servers.apply(by)
  expect(servers.read('c')).toBeInstanceOf(Diverged)
  return servers
}

const snapshotOf = (servers: Servers, id: string) => servers.finish(servers.nodes[id]!.snapshot())

it.each(['c', 'abc'])(
  'a server that differs refuses after a restart of %s from snapshots',
  (ids) => {
    const servers = differing()
    for (const id of ids) snapshotOf(servers, id)
    servers.start(honest, ...ids)
    servers.advance(5_000)
    expect(servers.readAll()).toEqual([504, 504, expect.any(Diverged)])
    servers.repair('c', 'a')
    servers.start(honest, 'c')
    expect(servers.readAll()).toEqual([504, 504, 504])
  },
)

it('a server that differs refuses after a restart, before any other one has answered', () => {
  const servers = differing()
  snapshotOf(servers, 'c')
  for (const id of 'ab') servers.stop(id)
  servers.start(honest, 'c')
  const stale$ = servers.nodes['c']!.query(null, { consistency: 'stale' })
  expect(servers.finish(stale$)).toBeInstanceOf(Diverged)
})

it('a server that differs goes on refusing while the others load their snapshots', () => {
  const slowToLoad = (clock: VirtualClock): Storage =>
    pipe(
      concatMap((request) =>
        request.type === 'readChunk' ? of(request).pipe(delay(5_000, clock)) : of(request),
      ),
      memory(),
    )
  const servers = new Servers(honest, { fingerprintEntries: 4, snapshotTailBytes: 0 }, slowToLoad)
  servers.start(greedy, 'c')
  for (const by of [500, 1, 1, 1, 1]) servers.apply(by)
  for (const id of 'ab') snapshotOf(servers, id)
  servers.start(honest, ...'ab')
  expect(servers.status('a').appliedIndex).toBe(0)
  expect(servers.status('c').difference).toBeDefined()
})

it('a replay with corrected code ends a difference', () => {
  const servers = differing()
  servers.stop('c')
  for (const id of 'ab') snapshotOf(servers, id)
  servers.start(honest, 'c')
  expect(servers.readAll()).toEqual([504, 504, 504])
})

it('a projection from before a repair gets a reset, also after a restart', () => {
  const servers = new Servers(honest, { fingerprintEntries: 4 })
  servers.start(greedy, 'c')
  servers.apply(500)
  const after = cursorAt(servers.nodes['c']!, servers.status('c').appliedIndex)
  for (const by of [1, 1, 1, 1]) servers.apply(by)
  servers.repair('c', 'a')
  servers.start(honest, 'c')
  const events: unknown[] = []
  servers.nodes['c']!.follow({ after }).subscribe((event) => events.push(event))
  expect(events).toMatchObject([{ type: 'reset', state: 504 }])
})

it('a deploy of another `fingerprint` on all servers at once makes no difference', () => {
  const servers = new Servers(honest, { fingerprintEntries: 4 })
  for (const by of [1, 1, 1, 1, 1]) servers.apply(by)
  for (const id of 'ab') snapshotOf(servers, id)
  servers.start({ ...honest, fingerprint: (sum) => `new-${sum}` }, ...'abc')
  servers.advance(5_000)
  expect(servers.readAll()).toEqual([5, 5, 5])
})

it('`ready` waits until the others have judged a server that differed', async () => {
  const servers = differing()
  servers.advance = () => undefined
  servers.start(honest, 'c')
  const c = servers.nodes['c']!
  const status = c.ready().then(() => firstValueFrom(c.status$))
  expect(await servers.settle(status)).toMatchObject({ difference: undefined })
})
