import type { Notice } from '../../lib/storage.ts'
import type { NodeId } from '../../lib/types.ts'

/** Codes of notices about problems that need an operator, or that delay writes until they end. */
const WARNINGS: ReadonlySet<string> = new Set([
  'accept-failed',
  'build-differs',
  'certificate',
  'consumer-behind',
  'consumer-failed',
  'diverged',
  'impure-reducer',
  'machine-failed',
  'no-descriptor',
  'no-leader',
  'no-space',
  'not-connected',
  'other-cluster',
  'peer-differs',
  'peer-refused',
  'stopped',
  'upgrade-refused',
])

/** Warnings that are news each time. Their sources limit their rate, and no peer can cause them. */
const INCIDENTS: ReadonlySet<string> = new Set([
  'adapter-ended',
  'applying-entry',
  'command-failed',
  'database-discarded',
  'database-fetched',
  'database-lost',
  'entry-failed',
  'event-loop-stalled',
  'left-as-voter',
  'machine-stalled',
  'many-replicas',
  'node-failed',
  'removed',
  'replica-waiting',
  'state-changed',
  'stop-cut-short',
  'storage-stalled',
  'unrestorable-state',
  'upgrade-failed',
])

/** The notice on the left ends the problem on the right, which is then reported again when it returns. */
const ENDED_PROBLEM: Readonly<Record<string, string>> = {
  'descriptor-again': 'no-descriptor',
  'equal-again': 'diverged',
  'leader-known': 'no-leader',
  'peer-connected': 'peer-refused',
  'peer-equal': 'peer-differs',
  'space-again': 'no-space',
}

/** Unknown peers can connect under any name. So they must not fill the memory, nor the disk with a log. */
const MAX_WARNINGS = 100

/** A log that writes only warnings, each problem once, to `stderr`. */
export function warnings(
  id: NodeId,
  write: (line: string) => void = (line) => console.warn(line),
): (notice: Notice) => void {
  const written = new Set<string>()
  return ({ code, peer = '', message }) => {
    if (INCIDENTS.has(code)) return write(`rxraft ${id}: ${message}`)
    const ended = ENDED_PROBLEM[code]
    if (ended !== undefined) written.delete(`${ended} ${peer}`)
    // Warn again when a certificate expires sooner than the last warning said.
    const key = `${code} ${code === 'certificate' ? message : peer}`
    if (!WARNINGS.has(code) || written.has(key) || written.size >= MAX_WARNINGS) return
    written.add(key)
    write(`rxraft ${id}: ${message}`)
  }
}
