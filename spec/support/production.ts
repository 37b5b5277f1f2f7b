import { ALL_BEHAVIOURS } from '../../lib/protocol/behaviours.ts'
import { raft as releasedRaft } from '../../node/raft.ts'

// A `scheduler` switches off the rows of `lib/protocol/behaviours.ts`. These two keep them, unless a spec says otherwise.

export { productionCluster as cluster } from '../../extensions/testing/productionCluster.ts'

export const raft = ((options: object) =>
  releasedRaft({
    shortcuts: true,
    [ALL_BEHAVIOURS]: true,
    ...options,
  } as never)) as typeof releasedRaft
