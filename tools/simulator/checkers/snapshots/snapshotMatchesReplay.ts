import type { Index } from '../../../../lib/protocol/types.ts'
import type { CheckerFactory, Request } from '../observation.ts'
import { Versions } from '../support/versions.ts'

/**
 * The state that a snapshot restores equals the result of all committed commands before it (§7). The checker
 * applies them itself.
 */
export const snapshotMatchesReplay: CheckerFactory = (violate) => {
  const versions = new Versions()
  let last: Index = 0

  const compare = (id: string, index: Index, contents: ReadonlyMap<string, string>): void => {
    for (const key of new Set([...versions.keys, ...contents.keys()])) {
      const expected = versions.valueAt(key, index)
      const found = contents.get(key)
      if (found === expected) continue
      violate(
        `${id} has ${JSON.stringify(found)} for ${key} after entry ${index}, ` +
          `expected ${JSON.stringify(expected)}`,
      )
      return
    }
  }

  return {
    name: 'snapshot matches replay',
    observe: (seen) => {
      if (seen.type === 'state') compare(seen.id, seen.index, seen.contents)
      if (seen.type !== 'step') return
      for (const outcome of seen.step.applied.flatMap(({ results }) => results)) {
        const { index, command } = outcome as { readonly index: Index; readonly command: Request }
        // Other servers, and later incarnations, apply the same entries again.
        if (index <= last) continue
        last = index
        versions.apply(index, command)
      }
    },
  }
}
