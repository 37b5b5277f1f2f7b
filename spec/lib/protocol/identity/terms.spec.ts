import { expect, it } from 'vitest'
import { noop } from '../../../../lib/protocol/batch.ts'
import { OutsideCluster } from '../../../../lib/protocol/errors.ts'
import { EMPTY, type Directory } from '../harness/disk.ts'
import { Clusters, serverOn } from '../harness/identities.ts'

/** Starts three servers. `a` leads in term 1 of its cluster, and `c` starts later, on this directory. */
function meet(disk: Directory): Clusters {
  const disks = { a: EMPTY, b: EMPTY, c: disk }
  const world = new Clusters(
    Object.entries(disks).map(([id, disk]) => serverOn(id, 'abc', disk, true)),
  )
  world.start('a')
  world.start('b')
  world.pass(500)
  world.timeout('a')
  world.run()
  expect(world.server('a').state).toMatchObject({ term: 1, role: { type: 'leader' } })
  world.start('c')
  return world
}

it('a server that campaigned in vain until a later term still receives the log', () => {
  const world = meet({ ...EMPTY, term: 7, vote: 'c' })
  for (let i = 0; i < 5; i++) {
    world.run()
    world.pass(500)
    world.timeout('a')
  }
  const { identity } = world.server('a').disk
  expect(identity?.isConfirmed).toBe(true)
  expect(world.server('c').disk.identity).toMatchObject({ id: identity!.id, isConfirmed: true })
})

it('a directory of another cluster without an identity is refused in any term, and the leader stays', () => {
  const world = meet({ term: 7, vote: 'c', batches: [noop(1, 6), noop(2, 7)] })
  expect(() => world.run()).toThrow(OutsideCluster)
  expect(world.server('a').state).toMatchObject({ term: 1, role: { type: 'leader' } })
})
