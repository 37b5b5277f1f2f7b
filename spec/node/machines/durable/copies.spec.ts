import { concatMap, filter, first, firstValueFrom, lastValueFrom, noop } from 'rxjs'
import { expect, it } from 'vitest'
import type { DurableStore } from '../../../../tools/simulator/durable/simulatedDatabase.ts'
import { ASK_MS } from '../../../../lib/protocol/comparison/state/comparison.ts'
import { append, Servers } from './support.ts'
import { losesLastFingerprint } from './losesLastFingerprint.ts'

// A copy of a database is newer than its snapshot, and can lack the fingerprint of its last entry.

const FINGERPRINT_ENTRIES = 8

function started(members: readonly string[]) {
  const servers = new Servers()
  const options = { members, fingerprintEntries: FINGERPRINT_ENTRIES }
  // With these timeouts, the first server leads.
  const timeoutOf = (i: number) => [150 + 100 * i, 200 + 100 * i] as const
  const [a, b, c] = members.map((id, i) =>
    servers.add(id, { ...options, electionTimeout: timeoutOf(i) }).start(),
  )
  return { servers, a: a!, b: b!, c: c! }
}

type Server = ReturnType<Servers['add']>
const statusOf = ({ node }: Server) => firstValueFrom(node.status$)

it("a starting server asks for another check if its copy of a database has passed the leader's last one", async () => {
  const { servers, a, b, c } = started([...'abcde'])
  await a.append('x')
  await servers.advance(100)

  const asksForCheck$ = b
    .start()
    .node.trace$.pipe(
      first(
        (it) => it.type === 'step' && it.step.state.comparison.replay.start?.after !== undefined,
      ),
    )
  asksForCheck$.pipe(concatMap(() => b.node.repair({ from: 'a' }))).subscribe(noop)
  await servers.settle(firstValueFrom(a.node.status$.pipe(filter((it) => it.snapshotIndex > 0))))
  await servers.settle(c.start().node.ready())
  await a.append('y')
  await servers.advance(3 * ASK_MS)
  expect((await statusOf(b)).isReady).toBe(true)
})

const passFingerprint = async (a: Parameters<typeof statusOf>[0]): Promise<void> => {
  do await a.append('x')
  while ((await statusOf(a)).appliedIndex % FINGERPRINT_ENTRIES !== 0)
}

const garbles = (machine: DurableStore): Partial<DurableStore> => ({
  apply: (entries) => machine.apply(entries.map((it) => ({ ...it, command: append('?') }))),
})

it('a repair ends a difference at a fingerprint that its source has lost in a restart', async () => {
  const { servers, a, b, c } = started([...'abc'])
  a.start(losesLastFingerprint)
  await servers.advance(1_000)
  await passFingerprint(a)
  await a.append('x')
  await servers.advance(100)
  c.start(garbles)
  await servers.advance(100)
  await passFingerprint(a)
  // With a new fingerprint, a check would break the tie.
  a.start(() => ({ fingerprint: undefined as never }))
  await servers.advance(1_000)
  await servers.settle(lastValueFrom(a.node.transfer('b')))
  await servers.advance(2_000)
  expect((await statusOf(b)).isReady).toBe(false)

  await servers.settle(lastValueFrom(c.node.repair({ from: 'a' })))
  await servers.advance(3 * ASK_MS)
  for (const server of [a, b, c]) expect((await statusOf(server)).isReady).toBe(true)
})

it('a server that restarts right after a fingerprint still confirms the sound side', async () => {
  const { servers, a, b, c } = started([...'abc'])
  await passFingerprint(a)
  await a.append('x')
  await servers.advance(100)
  c.start(garbles)
  await servers.advance(100)
  await passFingerprint(a)
  a.start()
  await servers.advance(1_000)
  await servers.settle(lastValueFrom(a.node.transfer('b')))
  await servers.advance(2_000)
  const statuses = await Promise.all([a, b, c].map(statusOf))
  expect(statuses.map(({ isReady }) => isReady)).toEqual([true, true, false])
})
