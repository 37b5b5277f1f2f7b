import type { Index } from '../../../lib/types.ts'
import { convergence } from '../../../testing/checkers/clients/convergence.ts'
import { exactlyOnce } from '../../../testing/checkers/clients/exactlyOnce.ts'
import { orderedStreams } from '../../../testing/checkers/clients/orderedStreams.ts'
import { checkers, type CheckerFactory } from '../../../testing/checkers/index.ts'
import { leaderCompleteness } from '../../../testing/checkers/raft/leaderCompleteness.ts'
import { stateMachineSafety } from '../../../testing/checkers/raft/stateMachineSafety.ts'
import { snapshotBytesMatch } from '../../../testing/checkers/snapshots/snapshotBytesMatch.ts'
import { snapshotMatchesReplay } from '../../../testing/checkers/snapshots/snapshotMatchesReplay.ts'
import { snapshotsCoverCommitted } from '../../../testing/checkers/snapshots/snapshotsCoverCommitted.ts'
import type { Prng } from '../../../testing/simulation/profile/prng.ts'

export type Settings = ReturnType<typeof drawSettings>

/** An order of this size ends a page of `follow`, which then cannot see the upgrades behind it. */
export const LONG_ORDER_BYTES = 2 ** 18

const ROOM_FOR_LONG_ORDERS = {
  maxAppendBytes: 2 * LONG_ORDER_BYTES,
  snapshotTailBytes: 2 * LONG_ORDER_BYTES,
}

/** Quick elections and short logs, so that a short run has many of each. */
export const drawSettings = (chance: Prng) =>
  ({
    electionTimeout: [80, 130],
    heartbeat: 40,
    forward: true,
    strict: false,
    slabBytes: 2 ** 16,
    maxAppendBytes: chance.pick([2_048, 65_536]),
    snapshotEntries: chance.whole(8, 60),
    snapshotTailBytes: chance.pick([0, 1_000, 4_000]),
    fingerprintEntries: chance.whole(4, 16),
    autoUpgrade: chance.is(0.3),
    shortcuts: chance.is(0.5),
    ...(chance.is(0.1) && ROOM_FOR_LONG_ORDERS),
  }) as const

/** These know the simulator's own store, or that all servers are equal. The model takes their place. */
const OF_THE_STORE = [
  ...[stateMachineSafety, snapshotBytesMatch, snapshotMatchesReplay],
  ...[exactlyOnce, orderedStreams, convergence],
]

/** These need the log from its first entry on. */
const OF_WHOLE_LOGS = [leaderCompleteness, snapshotsCoverCommitted]

/** The checkers of Raft itself, for a cluster whose log begins after `base`. */
export const protocolCheckers = (base: Index): readonly CheckerFactory[] =>
  checkers.filter(
    (make) => !OF_THE_STORE.includes(make) && (base === 0 || !OF_WHOLE_LOGS.includes(make)),
  )
