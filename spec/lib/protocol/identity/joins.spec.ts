import { expect, it } from 'vitest'
import { noop } from '../../../../lib/protocol/batch.ts'
import { Clusters, serverOn } from '../harness/identities.ts'

/**
 * Starts three servers that an earlier version created, with `a` as the leader. With `isQuiet` all of them
 * finish their work.
 */
function upgraded(): Clusters {
  const disk = { term: 3, vote: 'a', batches: [noop(1, 3)] }
  const world = new Clusters(['a', 'b', 'c'].map((id) => serverOn(id, 'abc', disk)))
  for (const { id } of world.servers) world.start(id)
  world.pass(500)
  world.timeout('a')
  return world
}

it('a cluster adds no server while the entry with its identity is in progress', () => {
  const world = upgraded()
  const leader = world.server('a')
  const add = () => {
    const plan = { learners: ['d'] }
    const step = leader.take({ type: 'changeWanted', ticket: 1, plan })
    return step.answers.map((answer) => ('reason' in answer ? answer.reason : answer.type))
  }
  for (let i = 0; i < 100 && leader.state.cluster.namingIndex === 0; i++) world.run(1)
  expect(leader.state.cluster.namingIndex).toBeGreaterThan(0)
  expect(leader.state.cluster.identityOnDisk.isConfirmed).toBe(false)
  expect(add()).toEqual(['early'])
  world.run()
  expect(leader.state.cluster.identityOnDisk.isConfirmed).toBe(true)
  expect(add()).toEqual([])
})
