import type { NodeId, Term } from '../../lib/protocol/types.ts'
import { encode, hashesOf, type Hashes, type Renaming } from './encode.ts'
import type { Invariant } from './invariants.ts'
import type { AbstractEvent } from './server.ts'
import type { Entry, ServerState, TurnOutcome } from './stateCache.ts'

/** What the invariants need to know of the past, and how much of the bounds is used up. */
export interface Past {
  readonly elected: ReadonlyMap<Term, NodeId>
  /** All committed entries, each with the first term in which a server knew it as committed. */
  readonly committed: readonly Committed[]
  readonly reads: readonly Read[]
  /** Used up so far, out of the bounds. */
  readonly readCount: number
  readonly proposalCount: number
  readonly crashCount: number
  readonly duplicateCount: number
}

export interface Committed extends Entry {
  readonly in: Term
}

/** A pending read at a server, with the number of entries that were committed when it started. */
export interface Read {
  readonly at: NodeId
  readonly ticket: number
  readonly committed: number
}

export interface History extends Past {
  readonly hashes: Hashes
  readonly next: Map<string, History>
}

const beginning: Past = {
  elected: new Map(),
  committed: [],
  reads: [],
  readCount: 0,
  proposalCount: 0,
  crashCount: 0,
  duplicateCount: 0,
}

/** Reports a violation. */
export type ReportViolation = (invariant: Invariant, message: string) => void

/** Creates histories. Equal ones are the same object. */
export class Histories {
  readonly first: History
  readonly #known = new Map<string, History>()

  constructor(private readonly renamings: readonly Renaming[]) {
    this.first = this.intern(beginning)
  }

  intern(past: Past): History {
    const { elected, committed, reads, readCount, proposalCount, crashCount, duplicateCount } = past
    const counts = { readCount, proposalCount, crashCount, duplicateCount }
    const plain = { elected, committed, reads, ...counts }
    const text = encode(plain, this.renamings[0]!)
    const known = this.#known.get(text)
    if (known !== undefined) return known
    const history = { ...plain, hashes: hashesOf(plain, this.renamings), next: new Map() }
    this.#known.set(text, history)
    return history
  }

  /** Updates the history after a turn, and checks the turn against it. */
  afterTurn(
    before: History,
    old: ServerState,
    events: readonly AbstractEvent[],
    outcome: TurnOutcome,
    violate: ReportViolation,
  ): History {
    const asked = countRequests(before, old.server.id, events)
    const after = checkReads(
      checkCommits(checkElection(asked, old, outcome, violate), outcome, violate),
      outcome,
      violate,
    )
    return after === before ? before : this.intern(after)
  }

  afterCrash(before: History, id: NodeId): History {
    return this.#after(before, `${id} crashed`, () => {
      const reads = before.reads.filter(({ at }) => at !== id)
      return { ...before, reads, crashCount: before.crashCount + 1 }
    })
  }

  afterDuplicate(before: History): History {
    return this.#after(before, 'repeated', () => ({
      ...before,
      duplicateCount: before.duplicateCount + 1,
    }))
  }

  /** Computes each step from a history once. */
  #after(before: History, key: string, step: () => Past): History {
    const known = before.next.get(key)
    if (known !== undefined) return known
    const after = this.intern(step())
    before.next.set(key, after)
    return after
  }
}

/** Counts the commands and reads of a turn. */
const countRequests = (past: Past, at: NodeId, events: readonly AbstractEvent[]): Past =>
  events.reduce<Past>((now, event) => {
    switch (event.type) {
      case 'proposed':
        return { ...now, proposalCount: now.proposalCount + 1 }
      case 'read': {
        const read = { at, ticket: event.ticket, committed: now.committed.length }
        return { ...now, readCount: now.readCount + 1, reads: [...now.reads, read] }
      }
      default:
        return now
    }
  }, past)

/** Election safety (§5.2): at most one leader in a term. */
function checkElection(
  past: Past,
  old: ServerState,
  { local }: TurnOutcome,
  violate: ReportViolation,
): Past {
  const { id, state } = local.server
  if (state.role.type !== 'leader') return past
  const was = old.server.state
  if (was.role.type === 'leader' && was.term === state.term) return past
  const other = past.elected.get(state.term)
  if (other !== undefined)
    violate('election safety', `${other} and ${id} both lead in term ${state.term}`)
  return { ...past, elected: new Map(past.elected).set(state.term, id) }
}

/** State machine safety (§5.4.3): all servers commit the same entry at an index. */
function checkCommits(past: Past, { local }: TurnOutcome, violate: ReportViolation): Past {
  const { id, state } = local.server
  const { list } = local.memory
  const added: Committed[] = []
  for (let index = 1; index <= state.commitIndex; index++) {
    const entry = list[index - 1]
    const known = past.committed[index - 1]
    if (entry === undefined) continue
    if (known === undefined) added.push({ ...entry, in: state.term })
    else if (known.text !== entry.text) {
      violate(
        'state machine safety',
        `entry ${index} is ${known.text}, and ${id} commits ${entry.text}`,
      )
    }
  }
  return added.length === 0 ? past : { ...past, committed: [...past.committed, ...added] }
}

/** A read sees every entry that was committed when it started (thesis §6.4). */
function checkReads(past: Past, { local, answers }: TurnOutcome, violate: ReportViolation): Past {
  const { id, state } = local.server
  const settled = new Set<number>()
  for (const answer of answers) {
    if (answer.type !== 'readable' && answer.type !== 'unreadable') continue
    settled.add(answer.ticket)
    const read = past.reads.find(({ ticket }) => ticket === answer.ticket)
    if (answer.type === 'readable' && state.appliedIndex < (read?.committed ?? Infinity)) {
      violate(
        'reads',
        `${id} reads at ${state.appliedIndex}, and ${read?.committed} was committed before`,
      )
    }
  }
  if (settled.size === 0) return past
  return { ...past, reads: past.reads.filter(({ ticket }) => !settled.has(ticket)) }
}
