// Compares the rows of members.ts with the keys that the product really has.
import { Observable } from 'rxjs'
import { MEMBERS } from './members.ts'
import { OWNERS, ownerNamed, type OwnerName } from './owners.ts'
import { World } from './world/world.ts'

/** The members that need no cell, by their reason. */
const WITHOUT_CELLS: Record<string, string> = {
  'is data': 'node.id node.codec node.scheduler',
  'serves rxraft/admin, whose specs test it': 'node.tools',
  'starts each world, and the habit "disconnect in next" ends it': 'node.connect',
  'only leads to an owner with rows': `node.promises lock.promises
    coordinator.queue coordinator.lock coordinator.leader coordinator.shared`,
  'is a predicate without a node': 'operators.hasType',
  'is a part of an engine, and takes no node': `operators.alarm operators.apply operators.deliver
    operators.electionTimer operators.heartbeats operators.loop operators.persist
    operators.snapshots operators.quorumTimer`,
}

/** RxJS gives these to some Observables. */
const OF_RXJS = ['source', 'operator', '_subscribe']

/** Includes the methods of a class, but not those of all objects or all Observables. */
function keysOf(value: object | null): string[] {
  if (value === null || value === Object.prototype || value === Observable.prototype) return []
  const own = Object.getOwnPropertyNames(value).filter(
    (key) => key !== 'constructor' && !(value instanceof Observable && OF_RXJS.includes(key)),
  )
  return [...own, ...keysOf(Object.getPrototypeOf(value) as object | null)]
}

async function publicMembers(): Promise<Set<string>> {
  const found = new Set<string>()
  for (const name of Object.keys(OWNERS) as OwnerName[]) {
    const owner = ownerNamed(name)
    for (const host of owner.hosts) {
      const world = new World(host, {})
      await world.start(true)
      for (const key of keysOf(owner.of(world))) {
        const isOfNode = name === 'replica' && found.has(`node.${key}`)
        if (!isOfNode) found.add(`${name}.${key}`)
      }
      await world.close()
    }
  }
  return found
}

/** Returns a sentence for each member without a row, and for each row without a member. */
export async function checkSurface(): Promise<string[]> {
  const found = await publicMembers()
  const listed = new Set([
    ...MEMBERS.map(({ owner, key }) => `${owner}.${key}`),
    ...Object.values(WITHOUT_CELLS).flatMap((names) => names.split(/\s+/)),
  ])
  const withoutRow = [...found].filter((name) => !listed.has(name))
  const withoutMember = [...listed].filter((name) => !found.has(name))
  return [
    ...withoutRow.map((name) => `${name} has no row: add one to spec/sweep/members.ts`),
    ...withoutMember.map((name) => `${name} is listed in spec/sweep, but does not exist`),
  ]
}
