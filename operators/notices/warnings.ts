import type { Notice } from '../../lib/storage.ts'
import type { NodeId } from '../../lib/types.ts'
import { ruleOf } from './codes.ts'

/** Unknown peers can connect under any name. So they must not fill the memory, nor the disk with a log. */
const MAX_WARNINGS = 100

/** A log that writes only warnings, each problem once, to `stderr`. */
export function warnings(
  id: NodeId,
  write: (line: string) => void = (line) => console.warn(line),
): (notice: Notice) => void {
  const written = new Set<string>()
  return (notice) => {
    const { code, peer = '', message } = notice
    const { prints, ends } = ruleOf(notice)
    if (prints === 'each') return write(`rxraft ${id}: ${message}`)
    if (ends !== undefined) written.delete(`${ends} ${peer}`)
    // Warn again when a certificate expires sooner than the last warning said.
    const key = `${code} ${code === 'certificate' ? message : peer}`
    if (prints === 'never' || written.has(key) || written.size >= MAX_WARNINGS) return
    written.add(key)
    write(`rxraft ${id}: ${message}`)
  }
}
