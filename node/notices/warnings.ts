import type { Notice } from '../../lib/protocol/storage.ts'
import type { Millis, NodeId } from '../../lib/protocol/types.ts'
import { monotonicScheduler } from '../../lib/support/monotonic.ts'
import { ruleOf } from './codes.ts'

/** Problems of one code that last at a time. Unknown peers can connect under any name, and must fill neither memory nor disk. */
const MAX_PROBLEMS = 100

/** A problem without a notice for this long is over, as that of a pod which is gone. */
const OVER_AFTER_MS = 3_600_000

/** A log that writes only warnings, each problem once, to `stderr`. */
export function warnings(
  id: NodeId,
  write: (line: string) => void = (line) => console.warn(line),
): (notice: Notice) => void {
  /** For each code, when each of its problems had its last notice. */
  const lasting = new Map<string, Map<string, Millis>>()
  return (notice) => {
    const { code, peer = '', message } = notice
    const { prints, ends, subject } = ruleOf(notice)
    if (ends !== undefined) lasting.get(ends)?.delete(peer)
    if (prints === 'never' || notice.level === 'info') return
    if (prints === 'each') return write(`rxraft ${id}: ${message}`)
    const now = monotonicScheduler.now()
    const problems = lasting.get(code) ?? new Map<string, Millis>()
    lasting.set(code, problems)
    for (const [other, at] of problems) if (now - at >= OVER_AFTER_MS) problems.delete(other)
    const problem = subject?.exec(message)?.[0] ?? peer
    const isNew = !problems.has(problem)
    if (isNew && problems.size >= MAX_PROBLEMS) return
    problems.set(problem, now)
    if (isNew) write(`rxraft ${id}: ${message}`)
  }
}
