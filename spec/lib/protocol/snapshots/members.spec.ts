import { expect, it } from 'vitest'
import { membersAt } from '../../../../lib/protocol/snapshots/take.ts'
import { Clusters, serverOn } from '../harness/identities.ts'

it('a server that joined, and leads before its first snapshot, finds the first members in its log', () => {
  const cluster = new Clusters([serverOn('a', 'a'), serverOn('b', '')])
  for (const id of 'ab') cluster.start(id)
  const acts = [
    () => cluster.timeout('a'),
    () => cluster.change('a', { voters: ['b'] }),
    () => cluster.transfer('a', 'b'),
    () => cluster.change('b', { learners: ['a'] }),
  ]
  for (const act of acts) {
    act()
    cluster.run()
  }
  const { state } = cluster.server('b')
  expect(state.configurations[0]!.index).toBeGreaterThan(1)
  expect(membersAt(state, 1).voters).toEqual(['a'])
})
