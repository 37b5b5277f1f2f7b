import { messageOf } from '../../lib/protocol/errors.ts'
import type { Step } from '../../lib/protocol/turn.ts'
import type { Applied } from '../../lib/types/node.ts'

/** An application may refuse thousands of commands a second by throwing. */
const PAUSE_MS = 60_000
const LONGEST_TEXT = 200

/** Writes a notice when `apply` throws, at most once a minute. */
export function failureWatch(
  notice: (message: string, cause: unknown) => void,
): (step: Pick<Step, 'applied' | 'at'>) => void {
  let noticedAt = -Infinity
  let unnoticed = 0
  const onFailure = (index: number, error: unknown, at: number): void => {
    if (at - noticedAt < PAUSE_MS) return void unnoticed++
    const others = unnoticed === 0 ? '' : `, and ${unnoticed} more times since the last notice`
    noticedAt = at
    unnoticed = 0
    const text = JSON.stringify(messageOf(error).slice(0, LONGEST_TEXT))
    notice(`\`apply\` threw ${text} at entry ${index}${others}`, error)
  }
  return ({ applied, at }) => {
    for (const { results } of applied) {
      for (const result of results as readonly Applied<unknown, unknown>[]) {
        if (!result.ok) onFailure(result.index, result.error, at)
      }
    }
  }
}
