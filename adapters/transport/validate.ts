import { lastIndexOf } from '../../lib/protocol/batch.ts'
import type {
  Append,
  ForwardRejected,
  StateFingerprint,
  Forward,
  Forwarded,
  InstallSnapshot,
  Message,
} from '../../lib/protocol/messages.ts'
import type { Index, Term } from '../../lib/protocol/types.ts'
import { MAX_INTEGER } from '../../lib/protocol/support/integers.ts'

const MAX_CHECKSUM = 2 ** 32 - 1

/** Visible ASCII characters, which take one byte each. */
const FINGERPRINT = /^[!-~]{1,64}$/

/**
 * Why no correct server would send this message, or `undefined`. It is checked before sending and after
 * receiving.
 */
export function validateMessage(message: Message): string | undefined {
  switch (message.type) {
    case 'requestVote': {
      const { term, pre, handedOver, lastIndex, lastTerm } = message
      if (pre && handedOver) return 'a pre-vote cannot belong to a transfer'
      if (lastTerm > term) return `lastTerm ${lastTerm} is after term ${term}`
      return termAtZero('last', lastIndex, lastTerm)
    }
    case 'append':
      return checkAppend(message)
    case 'rejected': {
      const { term, prevIndex, hintIndex, hintTerm } = message
      if (hintIndex > prevIndex) return `hintIndex ${hintIndex} is after prevIndex ${prevIndex}`
      if (hintTerm > term) return `hintTerm ${hintTerm} is after term ${term}`
      return termAtZero('hint', hintIndex, hintTerm)
    }
    case 'heartbeat': {
      const { term, commit, commitTerm } = message
      if (commitTerm > term) return `commitTerm ${commitTerm} is after term ${term}`
      return termAtZero('commit', commit, commitTerm)
    }
    case 'install':
      return checkInstall(message)
    case 'fingerprint':
      return checkFingerprint(message)
    case 'forward':
    case 'forwarded':
    case 'declined':
      return checkForwarding(message)
    case 'vote':
    case 'appended':
    case 'heartbeatReply':
    case 'readIndex':
    case 'readIndexReply':
    case 'installed':
    case 'timeoutNow':
    case 'roundTrip':
    case 'full':
      return undefined
  }
}

function checkFingerprint({ index, value }: StateFingerprint): string | undefined {
  if (index < 1) return 'a fingerprint at index 0'
  return FINGERPRINT.test(value) ? undefined : 'malformed fingerprint'
}

function checkAppend({ term, prevIndex, prevTerm, batches }: Append): string | undefined {
  if (prevTerm > term) return `prevTerm ${prevTerm} is after term ${term}`
  let index = prevIndex
  let highest = prevTerm
  for (const batch of batches) {
    if (batch.index !== index + 1) return `a batch begins at ${batch.index}, not at ${index + 1}`
    if (batch.count < 1) return `the batch at ${batch.index} has no entries`
    if (batch.term < highest) return `the term falls from ${highest} to ${batch.term}`
    if (batch.term > term) return `an entry's term ${batch.term} is after term ${term}`
    // The sum itself could be rounded down to an allowed one.
    if (batch.count - 1 > MAX_INTEGER - batch.index) return `${batch.count} entries are too many`
    index = lastIndexOf(batch)
    highest = batch.term
  }
  return termAtZero('prev', prevIndex, prevTerm)
}

function checkInstall({ term, index, indexTerm, checksum }: InstallSnapshot): string | undefined {
  if (indexTerm > term) return `indexTerm ${indexTerm} is after term ${term}`
  if (index < 1) return 'a snapshot at index 0'
  return checksum > MAX_CHECKSUM ? `checksum ${checksum} has over 32 bits` : undefined
}

function checkForwarding(message: Forward | Forwarded | ForwardRejected): string | undefined {
  switch (message.type) {
    case 'forward': {
      const { sequence, lowest, count } = message
      if (lowest > sequence) return `lowest ${lowest} is after sequence ${sequence}`
      return count < 1 ? 'a batch has no entries' : undefined
    }
    case 'forwarded':
      return message.index < 1 ? 'no entry has index 0' : undefined
    case 'declined':
      return message.isShortOfSpace && message.isLeaving
        ? 'it gives two reasons at once'
        : undefined
  }
}

/** Index 0 is before the first entry, so its term is 0. */
function termAtZero(name: string, index: Index, term: Term): string | undefined {
  return index === 0 && term !== 0 ? `${name}Term is ${term} at ${name}Index 0` : undefined
}
