import { uses } from '../behaviours.ts'
import { fullMembers } from '../members.ts'
import { sendNote, type CommandsNote } from '../notes.ts'
import { leaderOf, type State } from '../state.ts'
import { ASK_MS, type CommandLists, type PeerCommands } from '../state/comparison.ts'
import { update, type Turn } from '../turn.ts'
import type { NodeId } from '../types.ts'
import { isStateless } from '../witnesses.ts'

/**
 * Members tell each other which commands their code has, so that the gate keeps out those that one of them would fail.
 * docs/internals/replay.md explains the rules.
 */

/** A member counts as down after 10 s of questions without its list. Its next start checks what it has missed. */
const MAX_UNANSWERED = Math.ceil(10_000 / ASK_MS)

const setLists = (turn: Turn, change: Partial<CommandLists>): Turn =>
  update(turn, { comparison: { lists: { ...turn.state.comparison.lists, ...change } } })

const takesPart = (state: State): boolean =>
  uses(state.config, 'commandLists') && !isStateless(state)

/** Whether the commands of this server's callers must wait for the lists of its peers. */
export const awaitsLists = (state: State): boolean =>
  !state.comparison.lists.areKnown && takesPart(state) && !isAlone(state)

const isAlone = ({ members, config }: State): boolean => fullMembers(members).join() === config.id

/** Runs at the end of every turn. Heartbeats make enough turns, so it needs no timer. */
export function exchangeLists(turn: Turn): Turn {
  const { state, at } = turn
  const { config, comparison, catchUp } = state
  const { askedAt, toldAt, areKnown } = comparison.lists
  if (config.machine?.commands === undefined || (areKnown && at - askedAt < ASK_MS)) return turn
  if (catchUp !== 'done' || !takesPart(state)) return turn
  const peers = fullMembers(state.members).filter((id) => id !== config.id)
  const since = toldAt ?? at
  const asked = at - askedAt < ASK_MS ? turn : setLists(ask(turn, peers), { toldAt: since })
  const isComplete = peers.every((id) => comparison.lists.answered.includes(id))
  return !areKnown && (isComplete || at - since >= ASK_MS)
    ? setLists(asked, { areKnown: true })
    : asked
}

/** Asks the members that have yet to answer, and those with another list. */
function ask(turn: Turn, peers: readonly NodeId[]): Turn {
  const { answered, others } = turn.state.comparison.lists
  // Without a leader, silence may be that of a majority.
  const step = leaderOf(turn.state) === undefined ? 0 : 1
  const counted = others.map((other) => ({ ...other, unanswered: other.unanswered + step }))
  const isDue = (id: NodeId): boolean => !answered.includes(id) || others.some((it) => it.id === id)
  const due = peers.filter(isDue)
  return due.reduce(
    (next, id) => tell(next, id, true),
    setLists(turn, {
      askedAt: turn.at,
      answered: peers.filter((id) => !due.includes(id)),
      others: counted.filter((it) => peers.includes(it.id) && it.unanswered <= MAX_UNANSWERED),
    }),
  )
}

/** Code that may yet fail its replay gives no list, because the others must serve on. */
function tell(turn: Turn, to: NodeId, isQuestion: boolean): Turn {
  const { config, catchUp } = turn.state
  const list = catchUp === 'done' ? config.machine?.commands : undefined
  const version = config.machineVersion ?? 0
  return sendNote(turn, to, { type: 'commands', isQuestion, version, list })
}

export function handleList(turn: Turn, id: NodeId, note: CommandsNote): Turn {
  const { config, comparison } = turn.state
  const { isQuestion, version, list } = note
  const { answered, others } = comparison.lists
  const isOther = JSON.stringify(list) !== JSON.stringify(config.machine?.commands)
  const told: readonly PeerCommands[] =
    list && isOther ? [{ id, version, list, unanswered: 0 }] : []
  const noted = setLists(turn, {
    answered: isQuestion || answered.includes(id) ? answered : [...answered, id],
    others: list === undefined ? others : [...others.filter((it) => it.id !== id), ...told],
  })
  return isQuestion ? tell(noted, id, false) : noted
}
