import type { Message } from '../../../../lib/protocol/messages.ts'
import type { NodeId } from '../../../../lib/protocol/types.ts'
import { Disks } from '../support/disks.ts'
import type { DiskState, CheckerFactory } from '../observation.ts'

/**
 * A server sends a message only after its disk has what the message states: a vote for another server, the
 * vote for itself in a request for votes (§5.2), or acknowledged entries (§5.3).
 */
export const durableBeforeSend: CheckerFactory = (violate) => {
  const disks = new Disks()
  return {
    name: 'durable before send',
    observe: (seen) => {
      disks.observe(seen)
      if (seen.type !== 'step') return
      for (const { from, to, message } of seen.step.send) {
        const missing = missingFor(message, from, to, disks.of(from))
        if (missing !== undefined)
          violate(`${from} sent a message to ${to} before its disk had ${missing}`)
      }
    },
  }
}

/** Returns what the disk lacks for a message. A disk that has a later term had it before. */
function missingFor(
  message: Message,
  from: NodeId,
  to: NodeId,
  disk: Pick<DiskState, 'term' | 'vote' | 'lastIndex'> = {
    term: 0,
    vote: undefined,
    lastIndex: 0,
  },
): string | undefined {
  const { term } = message
  if (disk.term > term) return undefined
  const isOf = disk.term === term
  switch (message.type) {
    case 'vote':
      if (message.pre || !message.granted || (isOf && disk.vote === to)) return undefined
      return `the vote for ${to} in term ${term}`
    case 'requestVote':
      if (message.pre || (isOf && disk.vote === from)) return undefined
      return `the vote for itself in term ${term}`
    case 'appended':
      if (isOf && disk.lastIndex >= message.match) return undefined
      return `entry ${message.match}, acknowledged in term ${term}`
    default:
      return undefined
  }
}
