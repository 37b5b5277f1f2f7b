import { Socket } from 'node:net'
import { merge, Subject } from 'rxjs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { tcp } from '../../../adapters/transport/tcp.ts'
import type { Envelope } from '../../../lib/protocol/messages.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { freeAddresses, heartbeat, meet, roundsFrom, start } from './testPeer.ts'

async function connected() {
  const peers = await freeAddresses(['a', 'b', 'c'])
  const transportOf = (id: string) => tcp({ id, cluster: 'flush', listen: peers[id]!, peers })
  const step$ = new Subject<Envelope>()
  const a = start('a', (outbound) => transportOf('a')(merge(outbound, step$)))
  const [b, c] = [start('b', transportOf('b')), start('c', transportOf('c'))]
  onTestFinished(() => [a, b, c].forEach((peer) => peer.stop()))
  await Promise.all([meet(a, b), meet(a, c)])
  return { step$, b, c }
}

it("a step's messages leave with its last one, in one write for each peer", async () => {
  const { step$, b, c } = await connected()
  const writes = vi.spyOn(Socket.prototype, 'write')
  const writesAfter = [...'cbcb'].map((to, i) => {
    step$.next({ from: 'a', to, message: heartbeat(i + 1), isLast: i === 2 })
    return writes.mock.calls.length
  })
  writes.mockRestore()
  expect(writesAfter).toEqual([0, 0, 2, 2])

  // A message without a last one behind it leaves at the end of the turn.
  await eventually(() => b.received.length + c.received.length === 4, 'all messages')
  expect([roundsFrom(b, 'a'), roundsFrom(c, 'a')]).toEqual([
    [2, 4],
    [1, 3],
  ])
})

it("a message that is not the last shares its write with what this turn's promises send", async () => {
  const { step$, b } = await connected()
  const writes = vi.spyOn(Socket.prototype, 'write')
  step$.next({ from: 'a', to: 'b', message: heartbeat(1), isLast: false })
  await Promise.resolve()
  step$.next({ from: 'a', to: 'b', message: heartbeat(2), isLast: true })
  const count = writes.mock.calls.length
  writes.mockRestore()
  expect(count).toBe(1)
  await eventually(() => b.received.length === 2, 'both messages')
  expect(roundsFrom(b, 'a')).toEqual([1, 2])
})
