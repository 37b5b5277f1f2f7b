import { freePorts } from '../../../tools/rig/ports.ts'
import type { NodeId } from '../../../lib/protocol/types.ts'

export * from '../../../extensions/testing/laws/transport/testPeer.ts'

export async function freeAddresses(ids: readonly NodeId[]): Promise<Record<NodeId, string>> {
  const ports = await freePorts(ids.length)
  return Object.fromEntries(ids.map((id, i) => [id, `127.0.0.1:${ports[i]}`]))
}
