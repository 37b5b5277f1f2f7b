// @module-tag search
import type { Duplex } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import fc from 'fast-check'
import { Subject, tap } from 'rxjs'
import type { Datagram } from 'rxraft'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { createTunnels } from '../../../extensions/admin/tunnel/tunnels.ts'
import { duringTest } from '../../support/duringTest.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'setInterval', 'clearInterval'] }))
afterEach(() => void vi.useRealTimers())

/** Opens a tunnel from a to b. `delays` has the delays of the copies of each datagram. */
function connect(accept: (tunnel: Duplex) => void, delays: number[][] = [], isMember = true) {
  const inboxes = { a: new Subject<Datagram>(), b: new Subject<Datagram>() }
  const sent: Datagram[] = []
  const end = (from: 'a' | 'b', to: 'a' | 'b') => {
    const send = (_: string, bytes: Uint8Array): void => {
      for (const ms of delays[sent.push({ from, bytes }) - 1] ?? [1])
        setTimeout(() => inboxes[to].next({ from, bytes }), ms)
    }
    const { open, accepted$ } = createTunnels({ send, received$: inboxes[from] }, () => isMember)
    duringTest(accepted$.pipe(tap((tunnel) => accept(tunnel.on('error', () => undefined)))))
    return open
  }
  end('b', 'a')
  const replay = () => sent.filter(({ from }) => from === 'a').forEach((it) => inboxes.b.next(it))
  return { tunnel: end('a', 'b')('b'), replay }
}

const DATA = Buffer.from(Uint32Array.from({ length: 50_000 }, (_, i) => i).buffer)

it('a tunnel delivers its bytes in order, although datagrams are lost, late and repeated', async () => {
  const faults = fc.array(fc.array(fc.nat(400), { maxLength: 3 }), { minLength: 60 })
  const property = fc.asyncProperty(faults, async (delays) => {
    const { tunnel } = connect((other) => other.pipe(other), delays)
    const echoed = buffer(tunnel.end(DATA))
    await vi.advanceTimersByTimeAsync(30_000)
    expect((await echoed).equals(DATA)).toBe(true)
  })
  await fc.assert(property, { numRuns: 20 })
})

it('a slow reader pauses the writer', async () => {
  const { tunnel } = connect((other) => other.end(DATA))
  await vi.advanceTimersByTimeAsync(20_000)
  expect(tunnel.readableLength).toBeLessThan(DATA.length / 2)
  expect(tunnel.destroyed).toBe(false)
})

it('late datagrams do not repeat a request', async () => {
  const onData = vi.fn()
  const { tunnel, replay } = connect((other) => other.on('data', onData).end())
  tunnel.end('repair').resume()
  await vi.advanceTimersByTimeAsync(1_000)
  replay()
  await vi.advanceTimersByTimeAsync(1_000)
  expect(onData).toHaveBeenCalledOnce()
})

it('only a member can open a tunnel', async () => {
  const [accept, onError] = [vi.fn(), vi.fn()]
  connect(accept, [], false).tunnel.on('error', onError)
  await vi.advanceTimersByTimeAsync(2_000)
  expect(accept).not.toHaveBeenCalled()
  expect(onError).toHaveBeenCalledOnce()
})
