import type { Log } from '../../../../lib/protocol/log.ts'
import type { Index, Term } from '../../../../lib/protocol/types.ts'
import { isSameHash, lastCommon, termIn, visitLog } from '../support/entries.ts'
import { PerIncarnation } from '../support/perIncarnation.ts'
import type { CheckerFactory } from '../observation.ts'

/** An entry as it was first seen, with the term of the previous one. */
interface Known {
  readonly term: Term
  readonly print: number
  readonly before: Term
  readonly seen: string
}

/**
 * If two logs have an entry with the same index and term, all entries before it are the same, too (§5.3, Log
 * Matching). By induction it is enough to check that such entries are equal and follow the same term.
 */
export const logMatching: CheckerFactory = (violate) => {
  const known: Known[][] = []
  const windows = new PerIncarnation<{ log: Log | undefined }>(() => ({ log: undefined }))

  const compare = (index: Index, entry: Known): void => {
    const place = (known[index] ??= [])
    const same = place.find(({ term }) => term === entry.term)
    if (same === undefined) place.push(entry)
    else if (!isSameHash(same.print, entry.print)) {
      violate(`entry ${index}@${entry.term} differs between ${same.seen} and ${entry.seen}`)
    } else if (same.before !== entry.before) {
      violate(
        `entry ${index}@${entry.term} follows term ${same.before} at ${same.seen} ` +
          `and term ${entry.before} at ${entry.seen}`,
      )
    } else if (Number.isNaN(same.print)) {
      // Replace an entry of a witness, which lacks the command, by a complete one.
      place[place.indexOf(same)] = entry
    }
  }

  return {
    name: 'log matching',
    observe: (seen) => {
      if (seen.type !== 'step') return
      const window = windows.of(seen.id, seen.life)
      const { log } = seen.step.state
      if (window.log === log) return
      const from = (window.log === undefined ? log.base.index : lastCommon(window.log, log)) + 1
      window.log = log
      let before = termIn(log, from - 1) ?? 0
      visitLog(log, from, Infinity, (index, term, print) => {
        compare(index, { term, print, before, seen: seen.id })
        before = term
      })
    },
  }
}
