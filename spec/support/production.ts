import { cluster as releasedCluster } from '../../extensions/testing/cluster.ts'
import { raft as releasedRaft } from '../../node/raft.ts'

// A `scheduler` switches off the rows of `lib/protocol/behaviours.ts`. These two keep them, unless a spec says otherwise.

const asInProduction = (options?: object) => ({ shortcuts: true, ...options }) as never

export const raft = ((options: object) =>
  releasedRaft(asInProduction(options))) as typeof releasedRaft

export const cluster = ((first: number | object, options?: object) =>
  typeof first === 'number'
    ? releasedCluster(first, asInProduction(options))
    : releasedCluster(asInProduction(first))) as typeof releasedCluster
