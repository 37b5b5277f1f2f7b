import { describe, expect, it } from 'vitest'
import { OutsideCluster } from '../../../../lib/protocol/errors.ts'
import type { Identity } from '../../../../lib/protocol/types.ts'
import type { Observation } from '../../../../tools/simulator/checkers/observation.ts'
import { oneCluster } from '../../../../tools/simulator/checkers/members/oneCluster.ts'
import { batchOf, judge, leader, stopped, turn, wiped } from './support.ts'

const [SHOP, BANK] = ['shop', 'bank'].map((id): Identity => ({ id, isConfirmed: true }))
const command = batchOf(2, 1, 'x')

const saves = (announced: Identity): Observation =>
  turn('a', {
    role: leader,
    cluster: { identityOnDisk: announced, identity: announced },

    save: { type: 'save', sequence: 1, term: 1, vote: 'a', batches: [command] },
  })

const commits = (id: string, identity: Identity): Observation =>
  turn(id, { cluster: { identity, identityOnDisk: identity }, committed: [command] })

const ends = (id: string): Observation => ({
  type: 'stopped',
  at: 0,
  id,
  life: 1,
  error: new OutsideCluster(id, 'bank', 'a', 'shop'),
})

describe('one cluster', () => {
  it('a leader accepts commands after its disk has the confirmed identity', () => {
    expect(judge(oneCluster, [saves(SHOP!)])).toEqual([])
    expect(judge(oneCluster, [saves({ ...SHOP!, isConfirmed: false })])).toEqual([
      'a accepts commands before the identity of its cluster is confirmed',
    ])
  })

  it('only one cluster commits commands', () => {
    expect(judge(oneCluster, [commits('a', SHOP!), commits('b', SHOP!)])).toEqual([])
    expect(judge(oneCluster, [commits('a', SHOP!), commits('b', BANK!)])).toEqual([
      'b commits commands of cluster bank, but others those of shop',
    ])
  })

  it('a server keeps its cluster unless it loses its disk', () => {
    const [first, second] = [SHOP!, BANK!].map((announced) =>
      turn('a', { cluster: { identityOnDisk: announced } }),
    )
    expect(judge(oneCluster, [first!, second!])).toEqual([
      'a changed its confirmed cluster from shop to bank',
    ])
    expect(judge(oneCluster, [first!, stopped('a'), wiped('a'), second!])).toEqual([])
  })

  it('only servers of other clusters are rejected as outsiders', () => {
    expect(judge(oneCluster, [commits('a', SHOP!), commits('b', SHOP!), ends('b')])).toEqual([
      'b was rejected by its own cluster',
    ])
    const outsider = turn('b', { cluster: { identityOnDisk: BANK! } })
    expect(judge(oneCluster, [commits('a', SHOP!), outsider, ends('b')])).toEqual([])
  })
})
