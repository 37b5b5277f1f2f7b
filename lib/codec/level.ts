import { allows } from '../protocol/additions/levels/levels.ts'
import { entryLevel } from '../support/entryLevel.ts'

/**
 * Whether a `Buffer` keeps its class, and a request that would lose data is refused. Neither holds while an older entry
 * is applied, whose handler may call the codec too: it must give the state that 0.9 gives.
 */
export const keepsAllData = (): boolean => allows(entryLevel(), 'wholeRequests')
