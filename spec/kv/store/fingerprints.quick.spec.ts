import { merge, Subject } from 'rxjs'
import { expect, it } from 'vitest'
import type { Envelope, Notice } from 'rxraft'
import { filterFingerprints } from '../../../kv/store/fingerprints.ts'

type Message = Envelope['message']
const fingerprint: Message = { type: 'fingerprint', term: 1, index: 1_024, value: 'f' }
const heartbeat: Message = { type: 'heartbeat', term: 1, commit: 0, commitTerm: 0, round: 1 }

const id = 'a'.repeat(32)
const confirmed = { id, isConfirmed: true }

/** A network with the peer `b`. Returns the types of the messages that pass in each direction. */
function network() {
  const [outbound$, inbound$] = [new Subject<Envelope>(), new Subject<Envelope | Notice>()]
  const passed: string[] = []
  const transport = filterFingerprints((sent$) => merge(sent$, inbound$))
  transport(outbound$).subscribe((item) =>
    passed.push('message' in item && 'from' in item ? item.message.type : item.type),
  )
  const envelope = (
    from: string,
    to: string,
    message: Message,
    identity?: Envelope['identity'],
  ) => ({
    from,
    to,
    message,
    ...(identity !== undefined && { identity }),
  })
  return {
    send: (message: Message, identity?: Envelope['identity']) => {
      outbound$.next(envelope('a', 'b', message, identity))
      return passed.splice(0)
    },
    hear: (message: Message, identity?: Envelope['identity']) => {
      inbound$.next(envelope('b', 'a', message, identity))
      return passed.splice(0)
    },
  }
}

it('servers compare fingerprints once the cluster has an identity, so all are upgraded', () => {
  const { hear } = network()
  expect(hear(fingerprint)).toEqual([])
  expect(hear(fingerprint, { id, isConfirmed: false })).toEqual([])
  expect(hear(fingerprint, confirmed)).toEqual(['fingerprint'])
  expect(hear(heartbeat)).toEqual(['heartbeat'])
})

it('fingerprints are not compared with a server that went back to version 0.1.0', () => {
  const { send, hear } = network()
  expect(send(fingerprint, confirmed)).toEqual([])
  hear(heartbeat, confirmed)
  // This network returns every message to its sender.
  expect(send(fingerprint, confirmed)).toEqual(['fingerprint'])
  hear(heartbeat)
  expect(send(fingerprint, confirmed)).toEqual([])
})
