// @module-tag search
import { describe, expect, it } from 'vitest'
import type { Directory } from '../harness/disk.ts'
import { Clusters, serverOn } from '../harness/identities.ts'
import { walk, type Plan } from '../harness/walk.ts'
import { runsOf, seedsOf } from '../../../support/searches.ts'

const SEEDS = seedsOf(runsOf(Number(process.env['SEEDS'] ?? 150)))

/** Creates the directory of a server whose cluster has these members and has committed commands. */
function volumeOf(id: string, voters: string, commands = 2): Directory {
  const world = new Clusters([...voters].map((text) => serverOn(text, voters)))
  for (const text of voters) world.start(text)
  world.pass(500)
  world.timeout(id)
  world.run()
  for (let i = 0; i < commands; i++) world.propose(id)
  world.run()
  expect(world.server(id).disk.identity?.isConfirmed).toBe(true)
  return world.server(id).disk.directory
}

/** The same before the first entry was committed: the server has led alone. */
function unconfirmedVolumeOf(id: string): Directory {
  const [member, other] = [serverOn(id, 'abc'), serverOn(id === 'b' ? 'c' : 'b', 'abc')]
  const world = new Clusters([member, other])
  for (const member of world.servers) world.start(member.id)
  world.pass(500)
  world.timeout(id)
  for (let i = 0; i < 4; i++) {
    while (member.disk.pending.length > 0) world.save(id)
    while (other.disk.pending.length > 0 && member.state.role.type !== 'leader')
      world.save(other.id)
    if (member.state.role.type === 'leader') break
    world.deliver()
  }
  while (member.disk.pending.length > 0) world.save(id)
  expect(member.disk.directory.batches).toHaveLength(1)
  return member.disk.directory
}

const abc = { a: 'abc', b: 'abc', c: 'abc' }

const plans: Readonly<Record<string, Plan>> = {
  'three empty servers with one list': { servers: abc },
  'one of three that is started as the only one': { servers: abc, restarts: ['a', 'b', 'c'] },
  'lists that grow and shrink': { servers: abc, restarts: ['ab', 'abcd', 'abcde'] },
  'two lists with one server in common': { servers: { a: 'ab', b: 'ab', c: 'bc' } },
  'a list that one server has longer': { servers: { a: 'abc', b: 'abc', c: 'abc', d: 'abcd' } },
  'one server with data that becomes one of three': {
    servers: abc,
    restarts: ['a'],
    volumes: { a: volumeOf('a', 'a') },
  },
  'three clusters of one that become one': {
    servers: abc,
    volumes: { a: volumeOf('a', 'a'), b: volumeOf('b', 'b'), c: volumeOf('c', 'c') },
  },
  'a volume of an earlier cluster': { servers: abc, volumes: { b: volumeOf('b', 'abc') } },
  'a volume of an earlier cluster that never was confirmed': {
    servers: abc,
    volumes: { b: unconfirmedVolumeOf('b') },
  },
  'two volumes of earlier clusters that never were confirmed': {
    servers: abc,
    volumes: { a: unconfirmedVolumeOf('a'), b: unconfirmedVolumeOf('b') },
  },
}

describe('random runs of clusters that bootstrap', () => {
  it.each(Object.entries(plans))('random runs lose no acknowledged command, with %s', (_, plan) => {
    for (const seed of SEEDS) {
      try {
        walk(plan, seed)
      } catch (error) {
        throw new Error(`seed ${seed}`, { cause: error })
      }
    }
  })

  it('random runs bootstrap only one cluster, whatever happens', () => {
    for (const seed of SEEDS) {
      const world = walk({ servers: abc }, seed)
      for (const member of world.servers) if (!world.isUp(member.id)) world.start(member.id)
      for (let i = 0; i < 20 && !isWhole(world); i++) {
        world.pass(1000)
        world.timeout('abc'[i % 3]!)
        world.run()
      }
      expect(isWhole(world), `seed ${seed}`).toBe(true)
      expect(world.witness.clusters.length, `seed ${seed}`).toBeLessThanOrEqual(1)
    }
  })
})

const isWhole = ({ servers: members }: Clusters): boolean =>
  members.every(({ disk }) => disk.identity?.isConfirmed === true) &&
  new Set(members.map(({ disk }) => disk.identity!.id)).size === 1
