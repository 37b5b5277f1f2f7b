import { describeThrown } from '../../lib/protocol/support/withoutValues.ts'
import type { Step } from '../../lib/protocol/turn.ts'
import type { Applied } from '../../lib/types/node.ts'

/** An application may refuse thousands of commands a second by throwing. */
const PAUSE_MS = 60_000

type Failure = Extract<Applied<unknown, unknown>, { ok: false }>

/** Writes a notice when `apply` throws, at most once a minute. */
export function failureWatch(notice: (message: string, cause: unknown) => void) {
  let noticedAt = -Infinity
  let unnoticed = 0
  let held: Failure | undefined
  const write = ({ index, error }: Failure): void => {
    const others = unnoticed === 1 ? '' : `, and ${unnoticed - 1} more times since the last notice`
    unnoticed = 0
    held = undefined
    notice(`\`apply\` threw ${describeThrown(error)} at entry ${index}${others}`, error)
  }
  const onFailure = (failure: Failure, at: number): void => {
    unnoticed++
    if (at - noticedAt < PAUSE_MS) return void (held = failure)
    noticedAt = at
    write(failure)
  }
  return {
    onStep({ applied, at, state }: Pick<Step, 'applied' | 'at' | 'state'>): void {
      for (const { results } of applied) {
        for (const result of results as readonly Applied<unknown, unknown>[]) {
          // A replayed failure had its notice before the restart.
          if (!result.ok && result.index > state.lastReplayed) onFailure(result, at)
        }
      }
    },
    /** Writes what the limit has held back. */
    onEnd(): void {
      if (held !== undefined) write(held)
    },
  }
}
