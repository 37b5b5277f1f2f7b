import { callSafely } from '../support/report.ts'
import type { EngineSettings } from '../options/settings.ts'

/** Writes a notice past the loop: the node may have no further step. */
export function logNotice(
  { log }: Pick<EngineSettings, 'log'>,
  code: string,
  message: string,
  cause?: unknown,
): void {
  if (log === false) return
  const notice = { type: 'notice', source: 'engine', code, message } as const
  callSafely(() => log(cause === undefined ? notice : { ...notice, cause }))
}
