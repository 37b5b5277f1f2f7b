// The objects that have public members.
import * as operators from 'rxraft/operators'
import { rowsOf } from 'rxraft/table'
import type { Host, World } from './world/world.ts'

export const EACH_SECOND = '* * * * * *'

interface Owner {
  readonly of: (world: World) => object
  /** Where its members run, unless their rows name other hosts. */
  readonly hosts: readonly Host[]
  readonly isCoordination?: boolean
}

const onNode = (of: Owner['of']): Owner => ({ of, hosts: ['node'] })

const ofCoordinator = (of: (coordinator: World['coordinator']) => object): Owner => ({
  of: ({ coordinator }) => of(coordinator),
  hosts: ['node', 'client'],
  isCoordination: true,
})

export const OWNERS = {
  node: onNode(({ node }) => node),
  'node.promises': onNode(({ node }) => node.promises),
  part: onNode(({ part }) => part),
  feed: onNode(({ node }) => node.follow({ after: 0 })),
  rows: onNode(({ part }) => rowsOf(part.select(({ rows }) => rows))),
  operators: onNode(() => operators),
  replica: { of: ({ node }) => node, hosts: ['replica'] },
  client: { of: ({ client }) => client!, hosts: ['client'] },
  coordinator: ofCoordinator((it) => it),
  queue: ofCoordinator((it) => it.queue('jobs')),
  lock: ofCoordinator((it) => it.lock('lock')),
  'lock.promises': ofCoordinator((it) => it.lock('lock').promises),
  leader: ofCoordinator((it) => it.leader('leader')),
  shared: ofCoordinator((it) => it.shared('value', { tags: [] })),
  schedule: ofCoordinator((it) => it.schedule('tick', EACH_SECOND)),
} satisfies Record<string, Owner>

export type OwnerName = keyof typeof OWNERS

export const ownerNamed = (name: OwnerName): Owner => OWNERS[name]
