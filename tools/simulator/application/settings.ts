import type { Index } from '../../../lib/protocol/types.ts'
import { convergence } from '../checkers/clients/convergence.ts'
import { exactlyOnce } from '../checkers/clients/exactlyOnce.ts'
import { orderedStreams } from '../checkers/clients/orderedStreams.ts'
import { checkers, type CheckerFactory } from '../checkers/index.ts'
import { leaderCompleteness } from '../checkers/raft/leaderCompleteness.ts'
import { stateMachineSafety } from '../checkers/raft/stateMachineSafety.ts'
import { snapshotBytesMatch } from '../checkers/snapshots/snapshotBytesMatch.ts'
import { snapshotMatchesReplay } from '../checkers/snapshots/snapshotMatchesReplay.ts'
import { snapshotsCoverCommitted } from '../checkers/snapshots/snapshotsCoverCommitted.ts'
import type { Prng } from '../../../extensions/testing/prng.ts'
import type { Preset } from './presets.ts'

export type Settings = ReturnType<typeof drawSettings>

/** An order of this size ends a page of `follow`, which then cannot see the upgrades behind it. */
export const LONG_ORDER_BYTES = 2 ** 18

const ROOM_FOR_LONG_ORDERS = {
  maxAppendBytes: 2 * LONG_ORDER_BYTES,
  snapshotTailBytes: 2 * LONG_ORDER_BYTES,
}

/** Quick elections and short logs, so that a short run has many of each. */
export const drawSettings = ({ features, snapshotEntries, settings }: Preset, chance: Prng) =>
  ({
    electionTimeout: [80, 130],
    heartbeat: 40,
    forward: true,
    strict: features.includes('bugs') && chance.is(0.25),
    slabBytes: 2 ** 16,
    maxAppendBytes: chance.pick([2_048, 65_536]),
    snapshotEntries: chance.whole(...snapshotEntries),
    snapshotTailBytes: chance.pick([0, 1_000, 4_000]),
    fingerprintEntries: chance.whole(4, 16),
    autoUpgrade: chance.is(0.3),
    shortcuts: chance.is(0.5),
    ...(features.includes('subscribers') && chance.is(0.1) && ROOM_FOR_LONG_ORDERS),
    ...settings,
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
