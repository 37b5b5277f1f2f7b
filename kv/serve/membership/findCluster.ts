import { existsSync } from 'node:fs'
import {
  concatMap,
  defer,
  exhaustMap,
  filter,
  map,
  of,
  switchMap,
  take,
  takeWhile,
  timer,
  type Observable,
} from 'rxjs'
import { RaftError, type Members, type NodeId } from 'rxraft'
import { inspect, type Inspection } from 'rxraft/storage/file'
import type { AnyNode } from '../../../extensions/admin/anyNode.ts'
import { currentStatus } from '../../../extensions/admin/currentStatus.ts'
import { listedMembers, type MemberInfo } from '../../../extensions/admin/memberList.ts'
import { logLine, type LogLine } from '../../../extensions/admin/monitoring/logLine.ts'
import { confirmedId, shortIdentity } from '../../../extensions/admin/membership/identities.ts'
import { membershipAt, remedy, type JoinOptions } from './join.ts'
import { wasMember } from './membershipMarker.ts'
import { askForMembers, type Membership } from './removal.ts'

/** What a server must know before it starts with `--join`. */
export interface FoundCluster {
  /** Empty if the directory holds a log, which has the members. */
  readonly members: readonly MemberInfo[]
  readonly hasReplicas: boolean
}

/** `--join` names one cluster, and the directory belongs to another. */
class OtherCluster extends RaftError {
  readonly code = 'outside-cluster'
}

/** The cluster that a directory belongs to. */
interface OwnCluster {
  readonly identity: string | undefined
  readonly members: Members | undefined
}

/** Milliseconds between two questions to the contacts of a running server. */
const PAUSE = 5_000

/**
 * Emits the cluster once the server may start, and before that, log lines about what it waits for.
 * Errors if the directory belongs to another cluster than the contacts do.
 */
export function findCluster(
  options: JoinOptions,
  directory: string,
): Observable<LogLine | FoundCluster> {
  return defer(async () => (existsSync(directory) ? inspect(directory) : undefined)).pipe(
    switchMap((found) =>
      found?.logId === undefined ? forEmpty(options, directory) : forData(options, found),
    ),
  )
}

/** A voter's votes are on another disk, and a second vote in one term could elect two leaders. */
const forEmpty = (options: JoinOptions, directory: string): Observable<LogLine | FoundCluster> =>
  membershipAt(options, options.contacts).pipe(
    map((known) => {
      if ('code' in known) return known
      const { id } = options
      const { members, wantedVoters } = known
      const self = members.find((member) => member.id === id)
      if (self === undefined || self.role === 'learner')
        return { members, hasReplicas: wantedVoters !== undefined }
      throw new Error(
        `${id} is a voter of this cluster, but ${directory} is empty, so it lacks its votes and entries: ${remedy(id)}`,
      )
    }),
  )

/**
 * A restart must work while the contacts are down. Only a directory that has never run and would lead
 * alone, as a restored one does, waits for them.
 */
function forData(options: JoinOptions, found: Inspection): Observable<LogLine | FoundCluster> {
  const { id, contacts, http } = options
  const { directory, identity, cluster = options.cluster } = found
  // The storage refuses these, and says why.
  if (cluster !== options.cluster || (identity?.server ?? id) !== id)
    return of({ members: [], hasReplicas: false })
  const members = found.members ?? identity?.initialMembers
  const own = { identity: identity && confirmedId(identity), members }
  const mustWait = leadsAlone(id, members) && !wasMember(directory) && !contacts.includes(http)
  const answers$: Observable<LogLine | Membership[]> = mustWait
    ? membershipAt(options, contacts).pipe(map((known) => ('code' in known ? known : [known])))
    : defer(() => askContacts(options))
  return answers$.pipe(
    map((answers) => {
      if ('code' in answers) return answers
      const conflict = conflictOf(id, own, answers)
      if (conflict !== undefined) throw new OtherCluster(`${directory} ${conflict}`)
      return { members: [], hasReplicas: (found.members ?? answers[0])?.wantedVoters !== undefined }
    }),
  )
}

/** Warns if contacts that were down at the start belong to another cluster. No stranger stops a leader. */
export function warnOfOtherCluster(node: AnyNode, options: JoinOptions): Observable<LogLine> {
  return timer(PAUSE, PAUSE).pipe(
    map(() => currentStatus(node)),
    takeWhile(({ id, members }) => leadsAlone(id, members)),
    exhaustMap(async ({ id, identity, members }) => {
      const answers = await askContacts(options)
      return conflictOf(id, { identity: confirmedId(identity), members }, answers)
    }),
    filter((conflict) => conflict !== undefined),
    take(1),
    map((conflict) => logLine('other-cluster', `this server ${conflict}`)),
  )
}

/** Emits the members' addresses for peers, as the contacts know them. Never completes. */
export const peersOfContacts = (options: JoinOptions): Observable<string[]> =>
  timer(0, PAUSE).pipe(
    exhaustMap(() => askContacts(options)),
    concatMap((answers) => answers.slice(0, 1)),
    map(({ members }) => members.flatMap(({ peer }) => peer ?? [])),
  )

async function askContacts({ contacts, credentials }: JoinOptions): Promise<Membership[]> {
  const all = contacts.map((contact) => askForMembers(contact, credentials, 'stale'))
  return (await Promise.all(all)).filter((known) => known !== undefined)
}

const leadsAlone = (id: NodeId, members: Members | undefined): boolean =>
  members?.voters.length === 1 && members.voters[0] === id

/** Says what is wrong if the contacts belong to other clusters only. */
function conflictOf(
  id: NodeId,
  own: OwnCluster,
  answers: readonly Membership[],
): string | undefined {
  const isOther = ({ identity, committed, members }: Membership): boolean =>
    identity && own.identity
      ? identity !== own.identity
      : // Version 0.1 has no identities. Nobody else can have removed the only voter.
        leadsAlone(id, own.members) && committed && members.every((member) => member.id !== id)
  const telling = answers.filter(({ members }) => members.length > 0)
  const [other] = telling
  if (other === undefined || !telling.every(isOther)) return undefined
  const ours = formatCluster(own.identity, own.members ? listedMembers(own.members) : [])
  return (
    `belongs to cluster ${ours}, but '--join' names cluster ${formatCluster(other.identity ?? undefined, other.members)}. ` +
    "To join that one, start with an empty directory: a backup is restored on one server only. Otherwise correct '--join'"
  )
}

const formatCluster = (identity: string | undefined, members: readonly MemberInfo[]): string =>
  `${shortIdentity(identity)} (${members.map(({ id }) => id).join(', ')})`
