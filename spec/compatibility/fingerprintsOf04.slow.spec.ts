import { fileURLToPath } from 'node:url'
import type { Status, Storage } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { VirtualClock } from '../../tools/simulator/time/virtualClock.ts'
import { network } from 'rxraft/transport/memory'
import { describe, expect, it, onTestFinished } from 'vitest'
import { importWithDriver } from '../e2e/oldSqlite.ts'
import * as today from './tableLibrary.ts'

const PROGRAM = fileURLToPath(new URL('tableLibrary.ts', import.meta.url))
const members = [...'abc']

type Library = typeof today
type Seats = today.Table<number, object>

/** The two hashes of such a row differ. */
const machineOf = ({ combine, Table }: Library, owner: string) => {
  const seats = {
    initial: { seats: Table.empty<number, object>() },
    apply: (state: { seats: Seats }, seat: number) =>
      [{ seats: state.seats.with(seat, { owner, note: undefined }) }, 'ok'] as const,
  }
  const flags = { initial: 0, apply: (n: number) => [n, n] as const }
  return combine({ seats, flags }, { main: 'seats' })
}

/** Three servers of 0.4, past several fingerprints. `a` leads at first. */
async function running() {
  const old = await importWithDriver<Library>(PROGRAM, '0.4')
  const clock = new VirtualClock()
  const net = network({ scheduler: clock })
  const storages = new Map<string, Storage>(members.map((id) => [id, memory()]))
  const servers = new Map<string, ReturnType<typeof create>>()
  const pass = (): void => clock.runUntil(clock.now() + 3_000)
  function create(id: string, library: Library, owner: string) {
    const node = library.raft({
      ...{ id, members, machine: machineOf(library, owner), storage: storages.get(id)! },
      ...{ transport: net.join(id), scheduler: clock, turnScheduler: clock, forward: true },
      ...{ random: () => members.indexOf(id) / 3, shortcuts: true, fingerprintEntries: 4 },
      log: false,
    })
    const server = { node, running: node.connect(), status: {} as Status, error: {} as unknown }
    node.status$.subscribe({
      next: (it) => (server.status = it),
      error: (it: unknown) => (server.error = it),
    })
    onTestFinished(() => server.running.unsubscribe())
    return server
  }
  function start(id: string, library: Library, owner = 'ada') {
    servers.get(id)?.running.unsubscribe()
    servers.set(id, create(id, library, owner))
    pass()
    return servers.get(id)!
  }
  let seat = 0
  function work(): void {
    for (let i = 0; i < 10; i++)
      servers
        .get('b')!
        .node.propose(seat++)
        .subscribe({ error: () => undefined })
    pass()
  }
  function snapshot(id: string): void {
    servers.get(id)!.node.snapshot().subscribe()
    pass()
  }
  function verify(id: string): unknown {
    let found: unknown
    servers
      .get(id)!
      .node.verify()
      .subscribe((it) => (found = it))
    pass()
    return found
  }
  for (const id of members) start(id, old)
  work()
  const readiness = () => members.map((id) => servers.get(id)!.status.isReady)
  return { old, start, work, snapshot, verify, readiness }
}

describe('beside servers of 0.4', () => {
  it('equal tables stay equal through an upgrade, and on the way back', async () => {
    const { old, start, work, snapshot, verify, readiness } = await running()
    for (const library of [today, old]) {
      for (const id of 'cab') {
        if (id !== 'c') snapshot(id)
        start(id, library)
        work()
        expect(readiness()).toEqual([true, true, true])
        for (const asking of 'ac') expect(verify(asking)).toMatchObject({ isEqual: true })
      }
    }
  })

  it('a start with other rows stops', async () => {
    const { start, readiness } = await running()
    expect(start('c', today, 'bob').error).toMatchObject({ code: 'replay-differs' })
    expect(readiness()).toEqual([true, true, false])
  })

  it('a new server finds that its later rows differ', async () => {
    const { start, work, snapshot, readiness } = await running()
    snapshot('c')
    const server = start('c', today, 'bob')
    work()
    expect([readiness(), server.status.difference?.kind]).toEqual([
      [true, true, false],
      'fingerprint',
    ])
  })

  it('an old server finds that its rows differ from those of new ones', async () => {
    const { old, start, work, snapshot, readiness } = await running()
    for (const id of 'ab') start(id, today)
    snapshot('c')
    start('c', old, 'bob')
    work()
    expect(readiness()).toEqual([true, true, false])
  })
})
