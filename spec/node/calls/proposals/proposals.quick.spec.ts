import { VirtualTimeScheduler } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { noop, unpack, type Batch } from '../../../../lib/protocol/batch.ts'
import type { ProposeEvent, AppliedBatch } from '../../../../lib/protocol/events.ts'
import { SessionExpired } from '../../../../lib/protocol/requests/sessions.ts'
import { msgpack } from '../../../../lib/codec.ts'
import { Proposals } from '../../../../node/calls/proposals/proposals.ts'
import { commands, leaderRole, requests, stateWith, stepWith } from '../../../operators/support.ts'

const codec = msgpack<string>()
const limits = { maxCommandBytes: 100, maxAppendBytes: 200, maxUncommittedBytes: 1000 }

/** Proposals with the events that they emit, and the notifications of their observers. */
function createProposals() {
  const turns = new VirtualTimeScheduler()
  const proposed: Omit<ProposeEvent, 'at'>[] = []
  const notified: string[] = []
  const proposals = new Proposals<string, string>(
    codec,
    limits,
    (item) => proposed.push(item),
    turns,
  )
  const submit = (command: string): void =>
    proposals.submit(command, {
      queued: (index, term) => notified.push(`${command} queued ${index}@${term}`),
      committed: (index, term) => notified.push(`${command} committed ${index}@${term}`),
      applied: (result, index, term) => notified.push(`${command} → ${result} ${index}@${term}`),
      failed: (error) => notified.push(`${command} ${error.name}: ${error.message}`),
    })
  /** Submits in one turn, and lets a leader put the batch into its log. */
  const accept = (index: number, term: number, ...values: string[]): void => {
    values.forEach(submit)
    turns.flush()
    proposals.onAnswer({ type: 'accepted', ticket: proposed.at(-1)!.ticket, index, term })
  }
  const commit = (batch: Batch): void => {
    const results =
      batch.kind === 'noop'
        ? []
        : unpack(batch).map((bytes, i) => {
            const { index, term } = batch
            const command = codec.decode(bytes)
            return { index: index + i, term, command, ok: true, result: command.toUpperCase() }
          })
    proposals.logged.onApplied({ batch, results })
  }
  const takeNotified = (): string[] => notified.splice(0)
  return { turns, proposed, proposals, submit, accept, commit, takeNotified }
}

describe('proposals', () => {
  it('commands that are submitted in one turn make one batch', () => {
    const { turns, proposed, submit } = createProposals()
    submit('x')
    submit('y')
    expect(proposed).toEqual([])
    turns.flush()
    submit('z')
    turns.flush()
    expect(proposed.map(({ ticket, count }) => [ticket, count])).toEqual([
      [0, 2],
      [1, 1],
    ])
    expect(proposed[0]!.bytes).toEqual(commands(1, 1, 'x', 'y').bytes)
  })

  it('commands with and without a request id make batches of their own, in their order', () => {
    const { turns, proposed, proposals, submit } = createProposals()
    const observer = { applied: () => undefined, failed: () => undefined }
    const request = { session: { index: 1, term: 1 }, sequence: 0, lowest: 0 }
    const limits = { sessions: 1, results: 2, entries: 3 }
    submit('x')
    proposals.request('y', request, observer)
    proposals.openSession(limits, observer)
    submit('z')
    turns.flush()
    expect(proposed.map(({ kind, count }) => [kind, count])).toEqual([
      ['command', 1],
      ['request', 2],
      ['command', 1],
    ])
    expect(proposed[1]!.bytes).toEqual(
      requests(1, 1, [request, 'y'], { ...limits, owner: '-' }).bytes,
    )
  })

  it('a request whose session has expired fails with SessionExpired', () => {
    const { turns, proposed, proposals } = createProposals()
    const failed: unknown[] = []
    const observer = { applied: () => undefined, failed: (error: unknown) => failed.push(error) }
    const request = { session: { index: 1, term: 1 }, sequence: 0, lowest: 0 }
    proposals.request('y', request, observer)
    turns.flush()
    proposals.onAnswer({ type: 'accepted', ticket: proposed[0]!.ticket, index: 5, term: 1 })
    const batch = requests(5, 1, [request, 'y'])
    proposals.logged.onApplied({ batch, results: [], entryResults: [undefined] } as AppliedBatch)
    expect(failed).toEqual([new SessionExpired(5, 'unknown')])
  })

  it('a batch is no longer than a message', () => {
    const { turns, proposed, submit } = createProposals()
    for (let i = 0; i < 3; i++) submit('x'.repeat(80))
    turns.flush()
    expect(proposed.map(({ count }) => count)).toEqual([2, 1])
  })

  it('observers hear of queued, committed and applied, in the order of the log', () => {
    const { accept, commit, takeNotified } = createProposals()
    accept(2, 1, 'x', 'y')
    expect(takeNotified()).toEqual(['x queued 2@1', 'y queued 3@1'])
    commit(commands(2, 1, 'x', 'y'))
    expect(takeNotified()).toEqual(['x committed 2@1', 'y committed 3@1', 'x → X 2@1', 'y → Y 3@1'])
  })

  it('observers get their results when a batch is committed in parts', () => {
    const { accept, commit, takeNotified } = createProposals()
    accept(2, 1, 'x', 'y', 'z')
    takeNotified()
    commit(commands(2, 1, 'x', 'y'))
    expect(takeNotified()).toEqual(['x committed 2@1', 'y committed 3@1', 'x → X 2@1', 'y → Y 3@1'])
    commit(commands(4, 1, 'z'))
    expect(takeNotified()).toEqual(['z committed 4@1', 'z → Z 4@1'])
  })

  it('observers get their results when several batches are committed together', () => {
    const { accept, commit, takeNotified } = createProposals()
    accept(2, 1, 'x')
    accept(3, 1, 'y')
    takeNotified()
    commit(commands(2, 1, 'x', 'y'))
    expect(takeNotified()).toEqual(['x committed 2@1', 'x → X 2@1', 'y committed 3@1', 'y → Y 3@1'])
  })

  it('entries of other servers notify no observer', () => {
    const { accept, commit, takeNotified } = createProposals()
    accept(4, 1, 'x')
    takeNotified()
    commit(commands(1, 1, 'p', 'q', 'r'))
    expect(takeNotified()).toEqual([])
  })

  it('an error of the application fails the command', () => {
    const { accept, proposals, takeNotified } = createProposals()
    accept(2, 1, 'x')
    takeNotified()
    const batch = commands(2, 1, 'x')
    const results = [{ index: 2, term: 1, command: 'x', ok: false, error: new Error('no') }]
    proposals.logged.onApplied({ batch, results })
    expect(takeNotified()).toEqual([
      'x committed 2@1',
      'x CommandFailed: applying the command at index 2 threw: Error: no',
    ])
  })
})

describe('proposals that the entries of another leader replace', () => {
  const superseded = (command: string, index: number) =>
    `${command} Superseded: an entry of another leader replaced the command at index ${index}: it did not take effect`

  it('an entry of another leader supersedes a command and the rest of its batch', () => {
    const { accept, commit, takeNotified } = createProposals()
    accept(2, 1, 'x', 'y')
    takeNotified()
    commit(noop(2, 2))
    expect(takeNotified()).toEqual([superseded('x', 2), superseded('y', 3)])
  })

  it('a command of another leader supersedes a proposal, like the empty entry of a term', () => {
    const { accept, commit, takeNotified } = createProposals()
    accept(2, 1, 'x')
    takeNotified()
    commit(commands(2, 2, 'p'))
    expect(takeNotified()).toEqual([superseded('x', 2)])
  })

  it('commands before the entry of another leader get their results', () => {
    const { accept, commit, takeNotified } = createProposals()
    accept(2, 1, 'x', 'y')
    takeNotified()
    commit(commands(2, 1, 'x'))
    commit(noop(3, 2))
    expect(takeNotified()).toEqual(['x committed 2@1', 'x → X 2@1', superseded('y', 3)])
  })

  it('commands beyond the end of a truncated log are superseded', () => {
    const { accept, commit, takeNotified } = createProposals()
    for (const [i, command] of ['u', 'v', 'w', 'x'].entries()) accept(2 + i, 1, command)
    commit(noop(2, 2))
    // This server leads again, in a log that the leader of term 2 cut after its first entry.
    commit(noop(3, 3))
    accept(4, 3, 'y')
    takeNotified()
    commit(commands(4, 3, 'y'))
    expect(takeNotified()).toContain('y → Y 4@3')
  })

  it('superseded commands do not take the results of later ones at the same index', () => {
    const { accept, commit, takeNotified } = createProposals()
    for (const [i, command] of ['u', 'v', 'w', 'x'].entries()) accept(2 + i, 1, command)
    commit(noop(2, 2))
    commit(noop(3, 3))
    accept(4, 3, 'y')
    accept(5, 3, 'z')
    takeNotified()
    commit(commands(4, 3, 'y'))
    commit(commands(5, 3, 'z'))
    expect(takeNotified()).toEqual(expect.arrayContaining(['y → Y 4@3', 'z → Z 5@3']))
  })
})

describe('proposals that are refused', () => {
  it('a refused proposal reports the leader', () => {
    const { turns, submit, proposals, takeNotified } = createProposals()
    submit('x')
    turns.flush()
    proposals.onAnswer({ type: 'notLeader', ticket: 0, leader: 'b' })
    expect(takeNotified()).toEqual(['x NotLeader: not the leader: b is'])
  })

  it('a command that is submitted at once after a refusal is proposed', () => {
    const turns = new VirtualTimeScheduler()
    const refused: string[] = []
    const refuse = ({ ticket }: Omit<ProposeEvent, 'at'>): void =>
      proposals.onAnswer({ type: 'notLeader', ticket, leader: undefined })
    const proposals = new Proposals<string, string>(codec, limits, refuse, turns)
    const submit = (command: string): void =>
      proposals.submit(command, {
        applied: () => undefined,
        failed: () => {
          refused.push(command)
          if (command.length < 3) submit(command + command[0])
        },
      })
    submit('x')
    turns.flush()
    expect(refused).toEqual(['x', 'xx', 'xxx'])
  })

  it('a proposal fails with Overloaded when the leader has too much', () => {
    const { turns, submit, proposals, takeNotified } = createProposals()
    submit('x')
    turns.flush()
    proposals.onAnswer({ type: 'overloaded', ticket: 0 })
    const said = 'over 1000 bytes wait to be committed or applied: try again later'
    expect(takeNotified()).toEqual([`x Overloaded: ${said}`])
  })

  it('a command that is too large fails at once, and others are not affected', () => {
    const { submit, accept, takeNotified } = createProposals()
    submit('x'.repeat(200))
    expect(takeNotified()[0]).toContain(
      'CommandTooLarge: the command takes 202 bytes encoded: at most 100 are allowed',
    )
    accept(2, 1, 'y')
    expect(takeNotified()).toEqual(['y queued 2@1'])
  })
})

describe('too many proposals', () => {
  const word = 'x'.repeat(47) // 52 bytes in the log
  const leading = stepWith({ state: stateWith({ role: leaderRole({}) }) })

  it('too many proposals of one turn are refused at once, until earlier ones are answered [bug 52]', () => {
    const { proposed, proposals, submit, takeNotified } = createProposals()
    for (let i = 0; i < 1000; i++) submit(word)
    // Batches of 156 bytes: with the seventh over 1,000 wait.
    expect(proposed.map(({ count }) => count)).toEqual(Array(7).fill(3))
    expect(takeNotified()).toHaveLength(1000 - 21)
    expect(proposals.tryDrain(leading)).toBe(false)
    submit(word)
    expect(takeNotified()[0]).toContain('x Overloaded: over 1000 bytes wait')
    proposals.onAnswer({ type: 'noSpace', ticket: proposed[0]!.ticket })
    expect(proposals.tryDrain(leading)).toBe(true)
    expect(proposals.tryDrain(leading)).toBe(false)
    takeNotified()
    submit(word)
    expect(takeNotified()).toEqual([])
  })

  it('an overloaded node refuses requests and sessions too', () => {
    const { proposals, submit } = createProposals()
    for (let i = 0; i < 100; i++) submit(word)
    const failed: unknown[] = []
    const observer = { applied: () => undefined, failed: ({ name }: Error) => failed.push(name) }
    const request = { session: { index: 1, term: 1 }, sequence: 0, lowest: 0 }
    proposals.request('y', request, observer)
    proposals.openSession({ sessions: 1, results: 2, entries: 3 }, observer)
    expect(failed).toEqual(['Overloaded', 'Overloaded'])
  })

  it('after an overload of the leader, one command probes and each success doubles the window', () => {
    const { turns, proposed, proposals, submit, takeNotified } = createProposals()
    const rest = (ticket: number) => ({ type: 'overloaded', ticket }) as const
    const pour = (count = 50): number[] => {
      proposed.length = 0
      for (let i = 0; i < count; i++) submit(word)
      turns.flush()
      takeNotified()
      return proposed.map(({ count }) => count)
    }
    pour(1)
    proposals.onAnswer(rest(proposed[0]!.ticket))
    expect(pour()).toEqual([])
    expect(proposals.tryDrain(leading)).toBe(true)
    const poured: number[][] = []
    for (let index = 1; index < 200; index += poured.at(-1)!.reduce((a, b) => a + b)) {
      poured.push(pour())
      let at = index
      for (const { ticket, count } of proposed) {
        proposals.onAnswer({ type: 'accepted', ticket, index: at, term: 1 })
        at += count
      }
      expect(proposals.tryDrain(leading)).toBe(true)
    }
    const totals = poured.map((counts) => counts.reduce((a, b) => a + b))
    expect(totals.slice(0, 5)).toEqual([1, 2, 9, 21, 21])
    expect(Math.max(...totals)).toBe(21)
  })

  it('after an overload of the leader, a follower waits for a heartbeat', () => {
    const { proposed, turns, proposals, submit } = createProposals()
    submit(word)
    turns.flush()
    proposals.onAnswer({ type: 'overloaded', ticket: proposed[0]!.ticket })
    const role = { type: 'follower', leader: 'b', pendingReads: [] } as const
    const state = stateWith({ role })
    expect(proposals.tryDrain(stepWith({ state }))).toBe(false)
    const message = { type: 'heartbeat', term: 1, commit: 0, commitTerm: 0, round: 1 } as const
    const heartbeat = {
      type: 'received',
      at: 0,
      envelope: { from: 'b', to: 'a', message },
    } as const
    expect(proposals.tryDrain(stepWith({ state, events: [heartbeat] }))).toBe(true)
  })

  it('proposals are accepted again at once when the overloaded leader no longer leads', () => {
    const { proposed, turns, proposals, submit } = createProposals()
    submit(word)
    turns.flush()
    proposals.onAnswer({ type: 'overloaded', ticket: proposed[0]!.ticket })
    expect(proposals.tryDrain(stepWith())).toBe(true)
  })

  it('an answer to an earlier incarnation of the server is ignored', () => {
    const { proposals, submit, takeNotified } = createProposals()
    proposals.onAnswer({ type: 'overloaded', ticket: 77 })
    submit(word)
    expect(takeNotified()).toEqual([])
  })
})

describe('proposals of a node that stops', () => {
  it('a stopped node refuses commands with Stopped, even if it was overloaded', () => {
    const { proposals, submit, takeNotified } = createProposals()
    for (let i = 0; i < 100; i++) submit('x'.repeat(47))
    takeNotified()
    proposals.stop()
    expect(proposals.tryDrain(stepWith())).toBe(false)
    takeNotified()
    submit('y')
    expect(takeNotified()).toEqual(['y Stopped: the node is stopped'])
  })

  it('each proposal fails once when the node stops, with its outcome', () => {
    const { turns, accept, proposals } = createProposals()
    const notified: string[] = []
    const observer = (name: string) => ({
      applied: () => notified.push(`${name} applied`),
      failed: (error: Error) => notified.push(`${name} ${(error as { outcome?: string }).outcome}`),
    })
    proposals.submit('logged', observer('logged'))
    accept(2, 1)
    proposals.submit('proposed', observer('proposed'))
    turns.flush()
    proposals.submit('open', observer('open'))
    proposals.stop(new Error('disk'))
    proposals.stop()
    turns.flush()
    proposals.submit('late', observer('late'))
    expect(notified).toEqual(['open none', 'logged unknown', 'proposed unknown', 'late none'])
  })

  it('a proposal to a failed node reports the cause', () => {
    const { proposals } = createProposals()
    const cause = new Error('disk')
    proposals.stop(cause)
    let notified: unknown
    proposals.submit('x', { applied: () => undefined, failed: (error) => (notified = error.cause) })
    expect(notified).toBe(cause)
  })
})
