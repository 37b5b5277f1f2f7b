import type { Resource } from '../../../lib/protocol/state.ts'
import type { Reporting } from '../../notices/notices.ts'
import type { DurableShortage } from '../../../lib/types/durableMachine.ts'

const TEXTS = {
  space: {
    codes: ['no-space', 'space-again'],
    remedy: 'Free space on its disk, or in the folder for temporary files',
  },
  descriptors: {
    codes: ['no-descriptor', 'descriptor-again'],
    remedy: 'Raise the limit of the process',
  },
} as const

function messageOf({ lacks, reason, entry }: DurableShortage): string {
  const message = `the database waits for ${lacks}: ${reason}. ${TEXTS[lacks].remedy}`
  if (lacks !== 'space' || entry === undefined) return message
  return `${message}. Only if entry ${entry} alone fills every disk, start all servers with the option failEntries: [${entry}]`
}

/** Makes a machine's `onShortage`, which reports each change, and tells the protocol. */
export function watchShortages({ notices }: Reporting, tell: (lacks?: Resource) => void) {
  let last: DurableShortage | undefined
  return (shortage: DurableShortage | undefined): void => {
    const before = last
    last = shortage
    if (shortage?.lacks !== before?.lacks) {
      tell(shortage?.lacks)
      if (before !== undefined)
        notices.report(TEXTS[before.lacks].codes[1], `the database has ${before.lacks} again`)
    } else if (shortage?.entry === before?.entry) return
    if (shortage !== undefined) notices.report(TEXTS[shortage.lacks].codes[0], messageOf(shortage))
  }
}
