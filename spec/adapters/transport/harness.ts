import { afterEach } from 'vitest'
import { tcp, type TcpOptions } from '../../../adapters/transport/tcp.ts'
import type { NodeId } from '../../../lib/protocol/types.ts'
import { freeAddresses, start, type TestPeer } from './testPeer.ts'

/** Servers of the cluster `spec` on ports of this machine. They stop when a test ends. */
export interface TestServers {
  addresses(...ids: readonly NodeId[]): Promise<Record<NodeId, string>>
  run(id: NodeId, peers: Record<NodeId, string>, more?: Partial<TcpOptions>): TestPeer
  /** Closes the thing when the test ends. */
  closing<T extends { close(): void } | { leave(): void }>(thing: T): T
}

export function testServers(): TestServers {
  const endings: (() => void)[] = []
  afterEach(() => {
    for (const end of endings.splice(0)) end()
  })
  return {
    addresses: (...ids) => freeAddresses(ids),
    run: (id, peers, more = {}) => {
      const options = { id, cluster: 'spec', listen: peers[id]!, peers, ...more }
      const peer = start(id, tcp({ ...options }))
      endings.push(() => peer.stop())
      return peer
    },
    closing: (thing) => {
      endings.push(() => ('close' in thing ? thing.close() : thing.leave()))
      return thing
    },
  }
}
