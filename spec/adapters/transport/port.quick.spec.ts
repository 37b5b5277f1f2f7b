import { MessageChannel, receiveMessageOnPort } from 'node:worker_threads'
import { BehaviorSubject, identity, of, pipe } from 'rxjs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { channels, port, type PortOptions, type Ports } from '../../../adapters/transport/port.ts'
import { transportLaws } from '../../../extensions/testing/laws/transport/transportLaws.ts'
import { heartbeat, meet, start, type TestPeer } from './testPeer.ts'

describe('port fulfils the contract of a transport', () => {
  transportLaws(it, () => {
    const ports = channels(['a', 'b', 'c'])
    return (id) => pipe(identity, port({ id, peers: ports.get(id)! }))
  })
})

function run(id: string, peers: PortOptions['peers']): TestPeer {
  const peer = start(id, port({ id, peers }))
  onTestFinished(() => peer.stop())
  return peer
}

const codesOf = ({ notices }: TestPeer): string[] => notices.map(({ code }) => code)

it('messages to a stopped server do not pile up in its port', async () => {
  const { port1, port2 } = new MessageChannel()
  const [a, b] = [run('a', { b: port1 }), run('b', { a: port2 })]
  await meet(a, b)
  b.stop()
  await a.noticed('peer-disconnected')
  while (receiveMessageOnPort(port2) !== undefined);
  a.send('b', heartbeat(1))
  expect(receiveMessageOnPort(port2)).toBeUndefined()
  expect(codesOf(a)).toEqual(['peer-connected', 'peer-disconnected'])
})

it('a server whose port has closed comes back with a new one, and the other links stay', async () => {
  const [first, second] = [channels(['a', 'b', 'c']), channels(['a', 'b'])]
  const peers$ = new BehaviorSubject(first.get('a')!)
  const [a, b, c] = [run('a', peers$), run('b', first.get('b')!), run('c', first.get('c')!)]
  await meet(a, b)
  await meet(a, c)
  first.get('b')!['a']!.close()
  await a.noticed('peer-disconnected', /^b /)
  peers$.next({ ...peers$.value, ...second.get('a') })
  await meet(a, run('b', second.get('b')!))
  await meet(a, c)
  expect(a.notices.filter(({ peer }) => peer === 'c')).toHaveLength(1)
})

it('a port that leads to another server is refused at both ends', async () => {
  const { port1, port2 } = new MessageChannel()
  const [a, c] = [run('a', { b: port1 }), run('c', { a: port2 })]
  await a.noticed('peer-refused', /the port of a for b leads to the port of c for a/)
  await c.noticed('peer-refused', /the port of c for a leads to the port of a for b/)
  expect([...codesOf(a), ...codesOf(c)]).not.toContain('peer-connected')
})

it('posts of other code and invalid messages are reported, and the link goes on', async () => {
  const { port1, port2 } = new MessageChannel()
  const [a, b] = [run('a', { b: port1 }), run('b', { a: port2 })]
  await meet(a, b)
  for (const post of [null, 'hello', { type: 'greeting' }]) port2.postMessage(post)
  a.send('b', heartbeat(-1))
  await meet(a, b)
  expect(codesOf(a).filter((code) => code === 'bad-message')).toHaveLength(4)
})

it.each<[string, object]>([
  ['id', { id: '', peers: {} }],
  ['peers', { id: 'a' }],
  ['peers', { id: 'a', peers: channels(['a', 'b']) }],
  ['peers.b', { id: 'a', peers: { b: '127.0.0.1:7001' } }],
  ['peers.b', { id: 'a', peers: { b: new MessageChannel() } }],
])('a wrong %s is refused', (option, options) => {
  expect(() => port(options as PortOptions)).toThrow(expect.objectContaining({ option }))
})

it('a wrong port in an Observable ends the transport', () => {
  const { error } = run('a', of({ b: undefined } as unknown as Ports))
  expect(error).toMatchObject({ option: 'peers.b' })
})
