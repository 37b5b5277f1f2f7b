import { DiskLost, OutsideCluster, UnknownMembers } from '../../../../lib/protocol/errors.ts'
import { seeded } from '../../../../extensions/testing/seeded.ts'
import { EMPTY, type Directory } from './disk.ts'
import { Clusters, serverOn } from './identities.ts'
import type { Server } from './server.ts'

/** The servers of a random run. */
export interface Plan {
  /** The option `members` of each server at its first start. */
  readonly servers: Readonly<Record<string, string>>
  /** Other values of the option that a restart may use. */
  readonly restarts?: readonly string[]
  /** Directories that already have contents at the start. */
  readonly volumes?: Readonly<Record<string, Directory>>
}

/** Runs random steps of clusters that bootstrap. Throws an error if an invariant is violated. */
export function walk(plan: Plan, seed: number, steps = 500): Clusters {
  const random = seeded(seed)
  const pick = <T>(from: readonly T[]): T => from[Math.floor(random() * from.length)]!
  const world = new Clusters(
    Object.entries(plan.servers).map(([id, voters]) =>
      serverOn(id, voters, plan.volumes?.[id] ?? EMPTY),
    ),
  )
  const start = (member: Server, voters: string): void =>
    tolerate(world, member.id, () => world.start(member.id, voters))
  for (const member of world.servers) if (random() < 0.8) start(member, plan.servers[member.id]!)
  for (let step = 0; step < steps; step++) {
    world.pass(Math.floor(random() * 10))
    const member = pick(world.servers)
    const { id } = member
    if (!world.isUp(member.id)) {
      const others = (plan.restarts ?? []).filter((voters) => voters.includes(id))
      if (random() < 0.1) start(member, pick([plan.servers[id]!, ...others]))
      continue
    }
    tolerate(world, id, () => {
      const chance = random()
      if (chance < 0.55 && world.wire.length > 0) arrive(world, random)
      else if (chance < 0.85 && member.disk.pending.length > 0) world.save(id)
      else if (chance < 0.9) world.heartbeat(id)
      else if (chance < 0.96) world.propose(id)
      else if (chance < 0.98) world.pass(Math.floor(random() * 250))
      else if (chance < 0.99) world.timeout(id)
      else if (chance < 0.995)
        world.crash(id, Math.floor(random() * 3), Math.floor(random() * 3) - 1)
    })
  }
  return world
}

/** Delivers a message, loses it, or delivers it and keeps a copy. */
function arrive(world: Clusters, random: () => number): void {
  const at = random() < 0.8 ? 0 : Math.floor(random() * world.wire.length)
  const envelope = world.wire[at]!
  if (random() < 0.9) world.drop((other) => other === envelope)
  const receiver = world.servers.find(({ id }) => id === envelope.to)
  if (receiver !== undefined && random() < 0.95)
    tolerate(world, receiver.id, () => world.hand(envelope))
}

/** Allows the errors by which a server may refuse to start or to continue. */
function tolerate(world: Clusters, id: string, act: () => void): void {
  try {
    act()
  } catch (error) {
    const isNamed =
      error instanceof OutsideCluster ||
      error instanceof UnknownMembers ||
      error instanceof DiskLost
    if (!isNamed) throw error
    world.crash(id, 0, -1)
  }
}
