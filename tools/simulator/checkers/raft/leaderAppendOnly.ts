import type { Log } from '../../../../lib/protocol/log.ts'
import type { Term } from '../../../../lib/protocol/types.ts'
import { lastCommon, lastOf } from '../support/entries.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import type { CheckerFactory } from '../observation.ts'

/** A leader never overwrites or deletes entries in its log (§5.3), except those that a snapshot covers. */
export const leaderAppendOnly: CheckerFactory = (violate) => {
  const leaders = new PerIncarnation<{ term: Term; log: Log | undefined }>(() => ({
    term: 0,
    log: undefined,
  }))
  return {
    name: 'leader append-only',
    observe: (seen) => {
      if (seen.type !== 'step') return
      const { term, role, log } = seen.step.state
      const before = leaders.of(seen.id, seen.life)
      if (role.type === 'leader' && before.log !== undefined && before.term === term) {
        const kept = lastCommon(before.log, log)
        if (kept < lastOf(before.log, before.log.length)) {
          violate(`${seen.id}, leader of term ${term}, changed its log after entry ${kept}`)
        }
      }
      before.term = term
      before.log = role.type === 'leader' ? log : undefined
    },
  }
}
