import { Subject } from 'rxjs'
import { tcp } from '../../../adapters/transport/tcp.ts'
import type { Envelope } from '../../../lib/protocol/messages.ts'
import { heartbeat } from './testPeer.ts'

/**
 * The server `b` in a process of its own. It answers each heartbeat of `a` with the same one, and prints its
 * notices. `leave` unsubscribes after the first one. `join` does so too, and knows no peers in advance.
 */
const [peers, then] = process.argv.slice(2) as [string, 'stay' | 'leave' | 'join']
const addresses = JSON.parse(peers) as Record<string, string>

const outbound$ = new Subject<Envelope>()
const named = then === 'join' ? {} : addresses
const options = { id: 'b', cluster: 'spec', listen: addresses['b']!, peers: named }
const subscription = outbound$.pipe(tcp(options)).subscribe({
  next: (said) => {
    if ('source' in said) {
      console.log(said.code)
      return
    }
    if (said.message.type === 'heartbeat') {
      for (const [to, address] of Object.entries(addresses)) {
        outbound$.next({ from: 'b', to, address, message: heartbeat(said.message.round) })
      }
    }
    if (then !== 'stay') setTimeout(() => subscription.unsubscribe(), 50)
  },
  error: (error: unknown) => console.log(String(error)),
})
