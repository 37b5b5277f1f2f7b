import { retry, VirtualTimeScheduler } from 'rxjs'
import { expect, it } from 'vitest'
import { ConfigError, Superseded, Timeout } from '../../../../lib/protocol/errors.ts'
import { Deadlines } from '../../../../lib/support/deadlines.ts'
import type { SubmitObserver } from '../../../../lib/types/node.ts'
import type { ProposalContext } from '../../../../node/calls/proposals/retryableProposal.ts'
import { createPropose } from '../../../../node/calls/proposals/createPropose.ts'
import { RequestIds } from '../../../../node/calls/proposals/requestIds.ts'
import { raft } from '../../../support/standIn.ts'
import { memory } from 'rxraft/storage/memory'

it('a proposal that times out says whether it may still take effect', () => {
  const clock = new VirtualTimeScheduler()
  const late = {
    now: () => clock.now(),
    schedule: ((work, delay = 0, state) =>
      clock.schedule(work, delay + 10, state)) as VirtualTimeScheduler['schedule'],
  }
  const machine = { initial: 0, apply: (sum: number, by: number) => [sum + by, sum + by] as const }
  const node = raft({ id: 'a', machine, scheduler: clock, turnScheduler: late, storage: memory() })
  const committed: number[] = []
  const errors: unknown[] = []
  node.commits$.subscribe(({ command }) => committed.push(command))
  const running = node.connect()
  const propose = (command: number): void => {
    const error = (cause: unknown): number => errors.push(cause)
    node.propose(command, { timeout: 5 }).subscribe({ error })
  }
  // The first waits for a session, and the second for the end of its turn.
  clock.schedule(() => propose(7), 1000)
  clock.schedule(() => propose(8), 1100)
  clock.schedule(() => running.unsubscribe(), 2000)
  clock.flush()
  expect(errors).toEqual([new Timeout(5, 'none'), new Timeout(5, 'unknown')])
  expect(errors).toMatchObject([{ outcome: 'none' }, { outcome: 'unknown' }])
  expect(committed).toEqual([8])
})

it('a retry after a refusal waits for a heartbeat, so that the node can find a leader', () => {
  const clock = new VirtualTimeScheduler()
  const machine = { initial: 0, apply: (sum: number, by: number) => [sum + by, sum + by] as const }
  const alone = { id: 'a', machine, scheduler: clock, turnScheduler: clock, random: () => 0 }
  const node = raft({ storage: memory(), ...alone, heartbeat: 20, electionTimeout: [50, 60] })
  const emitted: unknown[] = []
  let attempts = 0
  const delay = () => {
    if (++attempts > 100) throw new Error('in a circle')
    return [0]
  }
  node
    .propose(7)
    .pipe(retry({ delay }))
    .subscribe(({ type }) => emitted.push(`${type} ${clock.now()}`))
  const running = node.connect()
  clock.schedule(() => running.unsubscribe(), 1000)
  clock.flush()
  expect(emitted).toEqual(['queued 60', 'replicated 60', 'committed 60', 'applied 60'])
  expect(attempts).toBe(3)
})

it.each([
  { session: { index: 0, term: 1 }, sequence: 0 },
  { session: { index: 1, term: -1 }, sequence: 0 },
  { session: { index: 1, term: 1 }, sequence: 0.5 },
  { session: { index: 1, term: 1 }, sequence: 3, lowest: 4 },
  { session: { index: 1, term: 1 }, sequence: 3, lowest: -1 },
])('an invalid request id is refused: %j', (request) => {
  const machine = { initial: 0, apply: (sum: number, by: number) => [sum + by, sum + by] as const }
  expect(() => raft({ id: 'a', machine, storage: memory() }).propose(1, { request })).toThrow(
    ConfigError,
  )
})

it('a proposal is abandoned only when all its attempts are superseded', () => {
  const observers: SubmitObserver<string>[] = []
  const limits = { sessions: 9, results: 9, entries: 9 }
  const context: ProposalContext<string, string> = {
    request: (_command, _request, observer) => observers.push(observer),
    find: () => undefined,
    requestIds: new RequestIds(limits, (_, opening) => opening.queued?.(1, 1)),
  }
  const clock = new VirtualTimeScheduler()
  const deadlines = new Deadlines(clock)
  const timing = { timeout: 5000, retryDelay: 50, deadlines, scheduler: clock }
  const codec = { encode: () => new Uint8Array() }
  const proposal$ = createPropose({ ...context, codec }, timing, { admit: (command) => command })(
    'x',
  )
  const emitted: string[] = []
  for (const name of ['one', 'two']) {
    proposal$.subscribe({
      next: ({ type }) => emitted.push(`${name} ${type}`),
      error: (error: unknown) => emitted.push(`${name} ${String(error)}`),
    })
  }
  for (const [i, { failed }] of observers.entries()) failed(new Superseded(i + 2))
  const lost =
    'Superseded: an entry of another leader replaced the command at index 2: it did not take effect'
  expect(emitted).toEqual([`one ${lost}`, 'two abandoned'])
})
