import { NEVER, Subject } from 'rxjs'
import type { Envelope, Notice } from 'rxraft'
import { expect, it } from 'vitest'
import { Peers } from '../../../node/calls/peers.ts'

function tracked() {
  const clock = { time: 0, now: () => clock.time }
  const inbound$ = new Subject<Envelope | Notice>()
  const peers = new Peers(clock)
  NEVER.pipe(peers.track(() => inbound$)).subscribe()
  const message = (from: string) => inbound$.next({ from, to: 'a' } as Envelope)
  const notice = (code: string, peer: string) =>
    inbound$.next({ type: 'notice', source: 'transport', code, message: code, peer })
  return { clock, peers, message, notice }
}

it('a transport without notices gives only the time of the last message', () => {
  const { clock, peers, message } = tracked()
  message('b')
  clock.time = 70
  expect(peers.connected()).toBeUndefined()
  expect(peers.peer('b')).toEqual({ isConnected: undefined, sinceMessage: 70, sinceContact: 70 })
  expect(peers.peer('c')).toMatchObject({ sinceMessage: Infinity, sinceContact: Infinity })
})

it('a silent peer has contact until its connection ends', () => {
  const { clock, peers, message, notice } = tracked()
  notice('peer-connected', 'b')
  message('b')
  clock.time = 500
  expect(peers.peer('b')).toEqual({ isConnected: true, sinceMessage: 500, sinceContact: 0 })
  notice('bad-frame', 'b')
  clock.time = 600
  notice('peer-disconnected', 'b')
  expect(peers.peer('b')).toEqual({ isConnected: false, sinceMessage: 600, sinceContact: 100 })
})

it('many passing names do not fill the memory, and push out no connected peer', () => {
  const { peers, message, notice } = tracked()
  notice('peer-connected', 'b')
  for (let i = 0; i < 1_500; i++) message(`replica-${i}`)
  expect(peers.peer('replica-0').sinceMessage).toBe(Infinity)
  expect(peers.peer('replica-1499').sinceMessage).toBe(0)
  expect(peers.connected()).toEqual(['b'])
})
