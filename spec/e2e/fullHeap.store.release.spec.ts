import { firstValueFrom } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import { requestWithRetry } from '../../extensions/admin/httpClient/requestWithRetry.ts'
import { connect } from '../../kv/connect.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { freePorts } from '../../tools/rig/ports.ts'
import { ask } from '../kv/support.ts'
import { Servers, whenReady } from './servers.ts'

const STEP = 1000
const PATIENT = { within: 600_000 }

it.for([64, 256])(
  'three stores with heaps of %i MiB refuse more keys, restart, replace a disk, and go on after deletes',
  { timeout: 1_800_000 },
  async (heap) => {
    const servers = await Servers.create(['d'])
    onTestFinished(() => servers.close())
    const addresses = (await freePorts(4)).map((port) => `127.0.0.1:${port}`)
    const start = (id: string, more = {}) =>
      servers.start(id, {
        nodeFlags: [`--max-old-space-size=${heap}`],
        args: ['--clients', addresses['abcd'.indexOf(id)]!, '--election-timeout=3000-4500'],
        ...more,
      })
    const store = connect({ servers: addresses, timeout: 120_000 })
    onTestFinished(() => store.close())
    // Longer keys fill a large heap sooner.
    const keyOf = (i: number) => `${'customers/'.repeat(heap / 8 - 7)}${i}`
    const keys = (from: number) => Array.from({ length: STEP }, (_, i) => keyOf(from + i))
    const put = (from: number) =>
      Promise.all(keys(from).map((key) => firstValueFrom(store.put(key, 'x'))))

    const first = servers.ids.map((id) => start(id))
    let count = 0
    await expect(async () => {
      for (; ; count += STEP) await put(count)
    }).rejects.toMatchObject({ kind: 'over-limit' })
    // After an election, the outcome of a put that was under way is unknown.
    await expect(put(count)).rejects.toMatchObject({ kind: 'over-limit', outcome: 'none' })
    expect(first.map((it) => it.isRunning)).toEqual([true, true, true])

    await Promise.all(servers.ids.map((id) => servers.stop(id, 'SIGKILL')))
    const [a, b] = servers.ids.map((id) => start(id))
    await firstValueFrom(store.get(keyOf(0)))
    await whenReady(a!)

    await servers.stop('c', 'SIGKILL')
    const removal = { method: 'DELETE', path: '/members/c' } as const
    await requestWithRetry(removal, { servers: [a!.http, b!.http], retryFor: 120_000 })
    const d = start('d', { contact: a!.http })
    await eventually(() => d.output().includes('has joined the cluster'), 'd to join', PATIENT)
    const path = `/kv/${keyOf(count - 1)}?consistency=stale`
    await eventually(async () => (await ask(d.http, path)).status === 200, 'a copy', PATIENT)

    for (let from = 0; from < count / 5; from += STEP) {
      const deleted = await Promise.all(keys(from).map((key) => firstValueFrom(store.delete(key))))
      expect(deleted).not.toContain(false)
    }
    await eventually(() => put(count).catch(() => undefined), 'room again')
    expect([a!, b!, d].map((it) => it.isRunning)).toEqual([true, true, true])
  },
)
