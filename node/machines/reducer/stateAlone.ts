import type { Index } from '../../../lib/protocol/types.ts'
import type { Reporting } from '../../notices/notices.ts'

/**
 * Whether a reducer seems to return a list such as `[...state, command]` in place of `[state, result]`. The node can
 * only warn of it, because a replay must give the state that it gave before.
 */
export function isStateAlone(state: readonly unknown[], returned: readonly unknown[]): boolean {
  const [next] = returned
  if (Array.isArray(next) && next !== state[0]) return false
  return returned.length !== 2 || (state.length > 0 && next === state[0])
}

/** Returns a function that warns once. */
export function reportStateAlone({ notices }: Reporting): (index: Index) => void {
  let hasWarned = false
  return (index) => {
    if (hasWarned) return
    hasWarned = true
    notices.report(
      'state-alone',
      `\`apply\` seems to return its new state instead of [state, result] at entry ${index}, so the first item of ` +
        'that list is now the state: write `[[...state, command], result]` in place of `[...state, command]`',
    )
  }
}
