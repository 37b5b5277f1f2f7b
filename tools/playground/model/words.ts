import { isRaftError } from 'rxraft'
import type { Batch, Event, Members, Message, State, Step } from 'rxraft'
import { entriesIn, type Moment, type Server } from './moment.ts'
import type { Result, ServerRun } from './run.ts'

/** A step of the reducer in words: what went in, what changed, and what came out. */
export interface StepWords {
  readonly events: readonly string[]
  readonly changes: readonly string[]
  readonly effects: readonly string[]
}

export function headlineOf({ leaders: [first, second] }: Moment): string {
  if (first === undefined) return 'Nobody leads.'
  if (second === undefined) return `${first.id} leads in term ${first.state.term}.`
  return `${first.id} leads, and ${second.id} thinks it does.`
}

export function roleOf({ id, isUp, state: { role, members } }: Server): string {
  if (!isUp) return 'down'
  if (role.type !== 'follower') return role.type
  if (isVoter(members, id)) return 'follower'
  return members.learners.includes(id) ? 'learner' : 'no member'
}

export const isVoter = ({ voters, outgoing }: Members, id: string): boolean =>
  voters.includes(id) || outgoing.includes(id)

export function resultOf({ row, letter, error }: Result): string {
  // Other servers may still commit what the caller's server has lost sight of.
  const isUnknown = isRaftError(error) && error.outcome === 'unknown'
  if (row.startsWith('to-')) {
    if (isUnknown) return `${letter} has an unknown outcome: ${error.message}`
    return error ? `${letter} fails: ${error.message}` : `${letter} is acknowledged`
  }
  if (row === 'crash') return `${letter} stops: ${error!.message}`
  if (row === 'snapshot') {
    return error ? `${letter} takes no snapshot: ${error.message}` : `${letter} has a snapshot`
  }
  const done = row === 'add' ? 'added' : 'removed'
  if (isUnknown) return `Whether ${letter} is ${done} is unknown: ${error.message}`
  return error ? `${letter} is not ${done}: ${error.message}` : `${letter} is ${done}`
}

/** One or two words, for a message in flight. */
export function nameOf(message: Message): string {
  switch (message.type) {
    case 'requestVote':
      return message.pre ? 'pre-vote?' : 'vote?'
    case 'vote':
      return message.granted ? 'yes' : 'no'
    case 'heartbeatReply':
      return 'reply'
    case 'install':
      return 'snapshot'
    default:
      return message.type
  }
}

export function wordsOf(step: Step, before: State | undefined, server: ServerRun): StepWords {
  const entries = (batches: readonly Batch[]): string =>
    batches
      .flatMap((batch) => entriesIn(batch, server.codec))
      .map(({ index, command }) => (command === undefined ? `#${index}` : `#${index} ${command}`))
      .join(', ')
  const sent = step.send
    .filter(({ to }) => to !== server.id)
    .map(({ to, message }) => ({ to, text: messageOf(message, entries) }))
  const receiversOf = (text: string) => sent.filter((it) => it.text === text).map(({ to }) => to)
  return {
    events: step.events.map((event) => eventOf(event, entries)),
    changes: before === undefined ? [] : changesOf(before, step.state),
    effects: [
      ...(step.save ? [`save ${entries(step.save.batches) || `term ${step.save.term}`}`] : []),
      ...new Set(sent.map(({ text }) => `to ${receiversOf(text).join(', ')}: ${text}`)),
      ...(step.committed.length > 0 ? [`apply ${entries(step.committed)}`] : []),
      ...(step.capture ? ['take a snapshot'] : []),
      ...(step.restore ? ['restore the snapshot'] : []),
      ...step.disk.map(({ type }) => DISK[type]),
    ],
  }
}

type Entries = (batches: readonly Batch[]) => string

const DISK = {
  writeChunk: 'write the snapshot',
  readChunk: 'read the snapshot',
  forget: 'compact the log',
} as const

function eventOf(event: Event, entries: Entries): string {
  switch (event.type) {
    case 'received':
      return `from ${event.envelope.from}: ${messageOf(event.envelope.message, entries)}`
    case 'restored':
      return 'disk loaded'
    case 'proposed': {
      const commands = entries([{ ...event, index: 0, term: 0 }])
      return `proposed ${commands.replace(/#\d+ /g, '')}`
    }
    case 'applied':
      return `applied #${event.index}`
    case 'notice':
      return event.message
    default:
      return event.type.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)
  }
}

function messageOf(message: Message, entries: Entries): string {
  switch (message.type) {
    case 'requestVote':
      return `${nameOf(message)} (term ${message.term})`
    case 'vote':
      return `${message.pre ? 'pre-vote' : 'vote'} ${message.granted ? 'granted' : 'refused'}`
    case 'append':
      return `append ${entries(message.batches) || `nothing after #${message.prevIndex}`}`
    case 'appended':
      return `appended #${message.match}`
    case 'rejected':
      return `rejected, no match at #${message.prevIndex}`
    case 'heartbeatReply':
      return 'heartbeat reply'
    case 'install':
      return `snapshot up to #${message.index}`
    default:
      return message.type
  }
}

function changesOf(before: State, after: State): string[] {
  const [old, present] = [factsOf(before), factsOf(after)]
  return Object.entries(present)
    .filter(([name, value]) => old[name] !== value)
    .map(([name, value]) => `${name} ${old[name]!} → ${value}`)
}

const factsOf = (state: State): Readonly<Record<string, string | number>> => ({
  role: state.role.type,
  term: state.term,
  vote: state.vote ?? 'none',
  leader:
    state.role.type === 'leader'
      ? state.config.id
      : ((state.role.type === 'follower' ? state.role.leader : undefined) ?? 'none'),
  'last index': state.log.lastIndex,
  'commit index': state.commitIndex,
  voters:
    [state.members.outgoing, state.members.voters]
      .flatMap((ids) => (ids.length > 0 ? [ids.join('')] : []))
      .join(' and ') || 'none',
  learners: state.members.learners.join('') || 'none',
})
