import type { FailureCode } from '../../net/failure.ts'

/** Servers up to 0.6 give a refusal no code, so only its text tells whether to try again. */
export function codeOfOldRefusal(text: string): FailureCode {
  if (/^\d+ clients are (connected|here) already$/.test(text)) return 'accept-failed'
  const isOutvoted = text === 'the state of this server differs from that of the others'
  return isOutvoted ? 'peer-unreachable' : 'peer-refused'
}
