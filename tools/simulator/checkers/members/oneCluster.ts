import type { Batch } from '../../../../lib/protocol/batch.ts'
import { batchAt } from '../../../../lib/protocol/log.ts'
import { namingIn } from '../../../../lib/protocol/entries/naming.ts'
import { OutsideCluster } from '../../../../lib/protocol/errors.ts'
import type { State } from '../../../../lib/protocol/state.ts'
import type { Step } from '../../../../lib/protocol/turn.ts'
import type { NodeId } from '../../../../lib/protocol/types.ts'
import type { CheckerFactory } from '../observation.ts'

/**
 * Servers with the same initial members form one cluster, whatever fails while it starts.
 *
 * A leader accepts commands only after the cluster's identity is confirmed on its disk. All commands are
 * committed under one identity, and no server changes a confirmed one, or confirms one while its log names
 * another. Only a server of another cluster stops with `OutsideCluster`.
 */
export const oneCluster: CheckerFactory = (violate) => {
  const confirmed = new Map<NodeId, string>()
  let serving: string | undefined

  const check = (id: NodeId, { committed, save, state }: Step): void => {
    const { cluster, role } = state
    const { identity, identityOnDisk } = cluster
    if (role.type === 'leader' && !identityOnDisk.isConfirmed && hasCommands(save?.batches)) {
      violate(`${id} accepts commands before the identity of its cluster is confirmed`)
    }
    if (!hasCommands(committed)) return
    serving ??= identity.id
    if (identity.id !== serving) {
      violate(`${id} commits commands of cluster ${identity.id}, but others those of ${serving}`)
    }
  }

  const checkFirstEntry = (id: NodeId, { cluster: { identity }, log }: State): void => {
    const first = batchAt(log, 0)
    const named = first?.index === 1 ? namingIn(first)?.identity : undefined
    if (identity.isConfirmed && named !== undefined && named !== identity.id)
      violate(`${id} belongs to cluster ${identity.id}, but its log begins in cluster ${named}`)
  }

  return {
    name: 'one cluster',
    observe: (seen) => {
      if (seen.type === 'wiped') confirmed.delete(seen.id)
      if (seen.type === 'stopped' && seen.error instanceof OutsideCluster) {
        if (confirmed.get(seen.id) === serving)
          violate(`${seen.id} was rejected by its own cluster`)
      }
      if (seen.type !== 'step') return
      const { id, step } = seen
      const { identityOnDisk } = step.state.cluster
      const known = confirmed.get(id)
      if (known === undefined) checkFirstEntry(id, step.state)
      if (identityOnDisk.isConfirmed && known === undefined) confirmed.set(id, identityOnDisk.id!)
      else if (known !== undefined && step.state.disk.isLoaded && identityOnDisk.id !== known) {
        violate(
          `${id} changed its confirmed cluster from ${known} to ${identityOnDisk.id ?? 'none'}`,
        )
      }
      check(id, step)
    },
  }
}

const hasCommands = (batches: readonly Batch[] = []): boolean =>
  batches.some(({ kind }) => kind === 'command' || kind === 'request')
