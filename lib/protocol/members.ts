import { unpack, type Batch } from './batch.ts'

import type { Members, NodeId, MembershipChange } from './types.ts'

/** The first configuration of a new cluster. */
export const initialConfiguration = (
  voters: readonly NodeId[],
  addresses: Members['addresses'] = {},
  witnesses: readonly NodeId[] = [],
): Members => ({
  index: 0,
  voters: sorted(voters),
  outgoing: [],
  learners: [],
  witnesses: sorted(witnesses),
  addresses,
})

/** Does a server vote? In a joint configuration, the old and the new voters do. */
export const hasVote = ({ voters, outgoing }: Members, id: NodeId): boolean =>
  voters.includes(id) || outgoing.includes(id)

/** All servers of one or more configurations, sorted. */
export const serversOf = (...all: readonly Members[]): readonly NodeId[] =>
  sorted(all.flatMap(({ voters, outgoing, learners }) => [...voters, ...outgoing, ...learners]))

/** The servers that have a state. */
export const fullMembers = (members: Members): readonly NodeId[] =>
  serversOf(members).filter((id) => !members.witnesses.includes(id))

export const fullVoters = (members: Members): readonly NodeId[] =>
  fullMembers(members).filter((id) => hasVote(members, id))

/** The members after a change, without regard to the joint configuration. */
export function nextConfiguration(
  members: Members,
  { voters = [], learners = [], witnesses = [], remove = [], ...plan }: MembershipChange,
): Omit<Members, 'index' | 'outgoing'> {
  const isKept = (id: NodeId): boolean => !remove.includes(id)
  const named = [...voters, ...witnesses]
  const learning = [...members.learners.filter((id) => !named.includes(id)), ...learners]
  const voting = [...members.voters.filter((id) => !learners.includes(id)), ...named]
  const all = { ...members.addresses, ...plan.addresses }
  const servers = [...voting, ...learning].filter(isKept)
  const present = Object.entries(all).filter(([id]) => servers.includes(id))
  return {
    voters: sorted(voting.filter(isKept)),
    learners: sorted(learning.filter(isKept)),
    witnesses: sorted([...members.witnesses, ...witnesses].filter((id) => servers.includes(id))),
    addresses: Object.fromEntries(present.sort(([a], [b]) => (a < b ? -1 : 1))),
    priorities: { ...members.priorities, ...plan.priorities },
    ...wanting(plan.wantedVoters ?? members.wantedVoters),
  }
}

export const wanting = (wantedVoters: number | undefined): Pick<Members, 'wantedVoters'> =>
  wantedVoters === undefined ? {} : { wantedVoters }

export const isVoterCount = (value: unknown): value is number =>
  Number.isSafeInteger(value) && Number(value) >= 1

export const isSameList = (a: readonly NodeId[], b: readonly NodeId[]): boolean =>
  a.length === b.length && a.every((id, i) => id === b[i])

const sorted = (ids: readonly NodeId[]): readonly NodeId[] => [...new Set(ids)].sort()

/** Encodes a configuration as JSON, which people can read, too. */
export const encodeMembers = (members: Members): Uint8Array =>
  new TextEncoder().encode(write(members))

/** Leaves out empty witnesses and priorities, which earlier versions do not know. */
const write = (members: Members): string => {
  const { index, voters, outgoing, learners, witnesses, addresses, priorities } = members
  return JSON.stringify({
    index,
    voters,
    outgoing,
    learners,
    // Earlier versions refuse an unknown field, but ignore the address of an id that no server can have.
    addresses: members.wantedVoters
      ? { ...addresses, '': String(members.wantedVoters) }
      : addresses,
    ...(witnesses.length > 0 && { witnesses }),
    priorities,
  })
}

/** Decodes a configuration. `undefined` if the bytes are not valid. */
export function decodeMembers(bytes: Uint8Array): Members | undefined {
  try {
    const text = new TextDecoder('utf-8', { fatal: true }).decode(bytes)
    const { priorities, ...parsed } = JSON.parse(text) as Omit<Members, 'witnesses'> &
      Partial<Members>
    const { index, voters, outgoing, learners, witnesses = [] } = parsed
    const { '': wanted, ...named } = parsed.addresses
    const count = isVoterCount(Number(wanted)) ? Number(wanted) : undefined
    const addresses = count === undefined ? parsed.addresses : named
    const plain = { index, voters, outgoing, learners, witnesses, addresses, ...wanting(count) }
    const isValid =
      Number.isSafeInteger(index) &&
      index >= 0 &&
      voters.length > 0 &&
      [voters, outgoing, learners, witnesses].every(isList) &&
      witnesses.every((id) => serversOf(plain).includes(id)) &&
      Object.values(addresses).every((address) => typeof address === 'string') &&
      (priorities === undefined || areValidPriorities(priorities, serversOf(plain)))
    const members = priorities === undefined ? plain : { ...plain, priorities }
    // Each configuration has exactly one valid encoding.
    return isValid && text === write(members) ? members : undefined
  } catch {
    return undefined
  }
}

/** The configuration in a batch. `undefined` if it has none, or is not valid. */
export function membersIn(batch: Batch): Members | undefined {
  const [bytes] = unpack(batch)
  const members = batch.count === 1 && bytes !== undefined ? decodeMembers(bytes) : undefined
  return members?.index === batch.index ? members : undefined
}

/** Is this a sorted list of names, without duplicates and empty names? */
const isList = (ids: readonly unknown[]): boolean =>
  ids.every((id, i) => typeof id === 'string' && id > ((ids[i - 1] as string | undefined) ?? ''))

/**
 * Servers with a higher priority should lead. Another server waits longer before it campaigns
 * (`operators/engine/effects/electionTimer.ts`), and transfers its leadership to them (`transfer.ts`). Votes do not depend on it.
 */
export const HIGHEST_PRIORITY = 100

/** A server's priority. Default 0. */
export const priorityOf = ({ priorities }: Members, id: NodeId): number =>
  priorities !== undefined && Object.hasOwn(priorities, id) ? priorities[id]! : 0

/** Has another voter that can lead a higher priority? */
export const isOutranked = (members: Members, id: NodeId): boolean =>
  members.priorities !== undefined &&
  members.voters.some(
    (voter) =>
      priorityOf(members, voter) > priorityOf(members, id) && !members.witnesses.includes(voter),
  )

/** Are these the priorities of an encoded configuration? It leaves out priority 0 and unknown servers. */
const areValidPriorities = (priorities: unknown, servers: readonly NodeId[]): boolean => {
  const entries = Object.entries(priorities as object)
  const isValid = ([id, priority]: [string, unknown]): boolean =>
    servers.includes(id) && priority !== 0 && isPriority(priority)
  return entries.length > 0 && entries.every(isValid)
}

export const isPriority = (value: unknown): value is number =>
  Number.isInteger(value) && Number(value) >= 0 && Number(value) <= HIGHEST_PRIORITY

/** The configuration with these priorities. Drops those of unknown servers. */
export function withPriorities(
  { priorities: _, ...members }: Members,
  priorities: Members['priorities'] = {},
): Members {
  const servers = serversOf(members)
  const entries = Object.entries(priorities)
    .filter(([id, priority]) => servers.includes(id) && priority !== 0)
    .sort(([a], [b]) => (a < b ? -1 : 1))
  return entries.length === 0 ? members : { ...members, priorities: Object.fromEntries(entries) }
}
