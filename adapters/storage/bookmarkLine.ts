import { lastIndexOf } from '../../lib/protocol/batch.ts'
import { membersIn } from '../../lib/protocol/members.ts'
import type { Bookmark } from '../../lib/protocol/comparison/state/replay.ts'
import type { Loaded } from '../../lib/protocol/storage.ts'

export const BOOKMARK_FILE = 'bookmark'

/** Its checksum takes a text, which saves each commit a buffer. */
const zlib = globalThis.process?.getBuiltinModule?.('node:zlib')

export const lineOf = (text: string): string => `${zlib.crc32(text)} ${text}\n`

/** The rest of a longer bookmark may follow the line. */
export function textOf(content: string): string | undefined {
  const [line = ''] = content.split('\n')
  const text = line.slice(line.indexOf(' ') + 1)
  return text !== '' && lineOf(text) === `${line}\n` ? text : undefined
}

type Log = { readonly [K in 'vote' | 'batches' | 'snapshot' | 'identity']?: Loaded[K] | undefined }

/** Says which entries a log has lost, if the bookmark beside it proves a loss. */
export function findLostEntries(text: string | undefined, log: Log): string | undefined {
  const { identity, snapshot, batches = [] } = log
  if (text === undefined || identity?.id === undefined) return undefined
  const { cluster, server, index } = JSON.parse(text) as Bookmark
  // A bookmark outlasts a restore or a recovery, which begins another cluster.
  if (cluster !== identity.id || server !== identity.server) return undefined
  const last = Math.max(snapshot?.index ?? 0, ...batches.slice(-1).map(lastIndexOf))
  if (index <= last || !commitsAlone(log)) return undefined
  return `the log ends with entry ${last}, but its server has applied entry ${index}`
}

/** Beside other voters, a server may apply an entry before its own disk has it. */
function commitsAlone({ identity, snapshot, vote, batches = [] }: Log): boolean {
  const { server, initialMembers } = identity!
  const change = batches.findLast(
    ({ kind, index }) => kind === 'members' && index > (snapshot?.index ?? 0),
  )
  const members = change ? membersIn(change) : (snapshot?.members ?? initialMembers)
  const voters = members ? [...members.voters, ...members.outgoing] : []
  // A follower that catches up passes old configurations, but has not voted for itself.
  return vote === server && voters.length === 1 && voters[0] === server
}
