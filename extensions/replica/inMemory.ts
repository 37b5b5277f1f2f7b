import { EMPTY } from 'rxjs'
import { memory } from 'rxraft/storage/memory'
import { checkNames, PASSED_ON } from './checks.ts'
import { createNetwork } from './network.ts'
import type { ReplicaNode } from './node.ts'
import type { ReplicaOptions } from './options.ts'
import { firstSaved } from './rules/profile.ts'
import { assemble } from './start.ts'

/**
 * Starts a replica alone and without a disk, whatever its options say about disk and network. Resolves when it is ready.
 * For rxraft's own entry points: it may change in any release.
 */
export async function replicaInMemory<S, C, R, Q, A>(
  options: ReplicaOptions<S, C, R, Q, A>,
): Promise<ReplicaNode<C, R, Q, A, S>> {
  checkNames('replica', options)
  const passed = Object.entries(options).filter(([option]) => PASSED_ON.includes(option))
  const alone = Object.fromEntries(passed) as typeof options
  const node = assemble(alone, (id) => createNetwork(alone, id), memory(), {
    saved: firstSaved('test', false),
    save: () => EMPTY,
    noteLoss: () => {},
  })
  options.beforeStart?.(node)
  node.connect()
  await node.ready()
  return node
}
