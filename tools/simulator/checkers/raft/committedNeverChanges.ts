import type { Log } from '../../../../lib/protocol/log.ts'
import type { Index, Term } from '../../../../lib/protocol/types.ts'
import { isSameHash, lastCommon, visitLog } from '../support/entries.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import type { CheckerFactory } from '../observation.ts'

/** A committed entry never changes, on any server and in any incarnation (§5.4). */
export const committedNeverChanges: CheckerFactory = (violate) => {
  const committed: { readonly term: Term; readonly print: number; readonly by: string }[] = []
  const memories = new PerIncarnation<{ through: Index; log: Log | undefined }>(() => ({
    through: 0,
    log: undefined,
  }))
  return {
    name: 'committed entries never change',
    observe: (seen) => {
      if (seen.type !== 'step') return
      const { log, commitIndex } = seen.step.state
      const memory = memories.of(seen.id, seen.life)
      if (memory.log !== undefined && memory.log.recent !== log.recent) {
        // Compare entries again that were truncated and rewritten.
        memory.through = Math.min(memory.through, lastCommon(memory.log, log))
      }
      memory.log = log
      if (commitIndex <= memory.through) return
      visitLog(log, memory.through + 1, commitIndex, (index, term, print) => {
        const known = committed[index]
        if (known === undefined) committed[index] = { term, print, by: seen.id }
        else if (known.term !== term || !isSameHash(known.print, print)) {
          violate(
            `${known.by} committed ${index}@${known.term}, ${seen.id} committed ` +
              (known.term === term ? 'other bytes there' : `${index}@${term}`),
          )
        } else if (Number.isNaN(known.print)) {
          committed[index] = { term, print, by: seen.id }
        }
      })
      memory.through = commitIndex
    },
  }
}
