import { noop, pack, type Batch } from '../../../../lib/protocol/batch.ts'
import { encodeMembers, initialConfiguration } from '../../../../lib/protocol/members.ts'
import type { Message } from '../../../../lib/protocol/messages.ts'
import { namingEntry } from '../../../../lib/protocol/entries/naming.ts'
import type { Step } from '../../../../lib/protocol/turn.ts'
import type { Identity, Members, Millis, NodeId } from '../../../../lib/protocol/types.ts'
import { EMPTY, type Directory } from '../harness/disk.ts'
import { serverOn } from '../harness/identities.ts'
import type { Server } from '../harness/server.ts'

/** The identities of two clusters, and that of a server without a cluster. */
export const SHOP: Identity = { id: 'aaaaaaaa'.repeat(4), isConfirmed: true }
export const BANK: Identity = { id: 'bbbbbbbb'.repeat(4), isConfirmed: true }
export const NONE: Identity = { id: undefined, isConfirmed: false }

export const unconfirmed = ({ id }: Identity): Identity => ({ id, isConfirmed: false })

export const named = (voters: string): Members => initialConfiguration([...voters])

export const command = (index: number, term: number): Batch => ({
  index,
  term,
  kind: 'command',
  count: 1,
  bytes: pack([new TextEncoder().encode(`command ${index}`)]),
})

/** Creates the first entry of a new cluster. */
export const firstEntry = ({ id }: Identity, voters = 'abc', term = 1): Batch =>
  namingEntry({ index: 1, term }, { identity: id!, members: named(voters) })

/** Creates the directory of a server in a new cluster, in term 1. */
export const directoryOf = (server: NodeId, identity: Identity, voters = 'abc'): Directory => ({
  term: 1,
  vote: undefined,
  batches: [firstEntry(identity, voters), ...(identity.isConfirmed ? [command(2, 1)] : [])],
  identity: { ...identity, server, initialMembers: named(voters) },
})

/** Creates the directory of a server whose cluster an earlier version created, possibly with learners. */
export function earlierDirectory(learners = ''): Directory {
  const members = { ...named('abc'), index: 2, learners: [...learners] }
  const change: Batch = { ...noop(2, 1), kind: 'members', bytes: pack([encodeMembers(members)]) }
  return { ...EMPTY, term: 1, batches: [noop(1, 1), learners === '' ? command(2, 1) : change] }
}

/** Starts a server on a directory. */
export function started(id: NodeId, voters: string, disk: Directory = EMPTY): Server {
  const member = serverOn(id, voters, disk)
  member.boot()
  return member
}

export const START: Millis = 1_000

/** Delivers a message from a server with this identity. An earlier version sends none. */
export const receive = (
  member: Server,
  from: NodeId,
  identity: Identity | undefined,
  message: Message,
  at = START,
): Step => {
  const envelope = { from, to: member.id, message, ...(identity !== undefined && { identity }) }
  member.now = at
  return member.take({ type: 'received', envelope })
}

export const saveAll = (member: Server, at = START): Step[] => {
  const steps: Step[] = []
  member.now = at
  while (member.disk.pending.length > 0) steps.push(member.save())
  return steps
}

/** Makes the server win the next term with the votes of these servers. */
export function elect(member: Server, voters: string, identity: Identity | undefined): void {
  const at = START + 500
  member.now = at
  member.take({ type: 'electionTimeout' })
  saveAll(member, at)
  const { term } = member.state
  for (const from of voters) {
    receive(member, from, identity, { type: 'vote', term, pre: false, granted: true }, at)
  }
  if (member.state.role.type !== 'leader') throw new Error(`${member.id} is not elected`)
}

export const propose = (member: Server, ticket: number): Step => {
  const { kind, count, bytes } = command(1, 1)
  member.now = START + 500
  return member.take({ type: 'proposed', ticket, kind, count, bytes })
}

/** Returns the messages to a server, or all messages. */
export const sentBy = ({ send }: Step, to?: NodeId): Message[] =>
  send.filter((envelope) => to === undefined || envelope.to === to).map(({ message }) => message)
