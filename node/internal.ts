// The entry `rxraft/internal`: helpers for rxraft's own entry points, which may change in any release.
// Browsers load it too, so it imports nothing of Node.js.

export { Boundary, boundaryOf } from '../lib/boundary/boundary.ts'
export type { Row as BoundaryRow, RowsOf as BoundaryRows } from '../lib/boundary/row.ts'
export { RAFT_OPTION_NAMES } from '../lib/options/names.ts'
export { optionCheck, type OptionCheck, type OptionNames } from '../lib/options/optionCheck.ts'
export { isCaughtUp, isReady } from '../lib/protocol/reads.ts'
export { IS_DEFAULT_TIMEOUT, linkDelays } from '../lib/support/linkDelay.ts'
export { heapBytes } from '../lib/support/memory.ts'
export { ONLY_READS } from '../lib/support/onlyReads.ts'
export { printable } from '../lib/support/printable.ts'
export { isOwnPage, trustedProxies } from '../lib/support/proxies.ts'
export type { Bookmarked, BookmarkPlace, Described } from '../lib/types/adapterTypes.ts'
export { tolerateCancelledCalls } from './calls/signals.ts'
export { stopMessages, stopSignals } from './calls/stopRequests.ts'
export { isGood, spareServers, type Condition } from './metrics/spareServers.ts'
export { levelOf } from './notices/codes.ts'
export { warnings as defaultLog } from './notices/warnings.ts'
