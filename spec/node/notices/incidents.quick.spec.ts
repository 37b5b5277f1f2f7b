import {
  filter,
  mergeMap,
  NEVER,
  pipe,
  take,
  throwError,
  timer,
  VirtualTimeScheduler,
  EMPTY,
} from 'rxjs'
import { expect, it } from 'vitest'
import type { Notice, RaftOptions } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { stallWatch } from '../../../node/notices/stallWatch.ts'
import { warnings } from '../../../node/notices/warnings.ts'
import { Meter } from '../../../node/metrics/meter.ts'
import { leaderRole, stateWith, stepWith } from '../../operators/support.ts'
import { raft } from '../../support/standIn.ts'

const machine = {
  initial: 0,
  apply(sum: number, by: number) {
    if (by < 0) throw new Error('below\nzero')
    return [sum + by, sum + by] as const
  },
}

/** A lone server with the default log, which applies each command at its time and catches all errors. */
function logOf(
  options: (scheduler: VirtualTimeScheduler) => Partial<RaftOptions<number, number, number>>,
  commands: Record<number, number> = { 0: 1 },
  meter?: Meter,
) {
  const scheduler = new VirtualTimeScheduler()
  const lines: string[] = []
  const log = warnings('a', (line) => lines.push(line))
  const node = raft({
    id: 'a',
    machine,
    log,
    scheduler,
    turnScheduler: scheduler,
    storage: memory(),
    ...options(scheduler),
  })
  if (meter) node.trace$.subscribe((item) => item.type === 'step' && meter.onStep(item.step))
  const running = node.connect()
  for (const [at, command] of Object.entries(commands)) {
    scheduler.schedule(() => void node.apply(command).catch(() => undefined), Number(at))
  }
  scheduler.schedule(() => running.unsubscribe(), 100_000)
  scheduler.flush()
  return lines
}

it('a healthy node writes nothing', () => {
  expect(logOf(() => ({ storage: memory() }))).toEqual([])
})

it('a node that fails says so, even if a call catches the error', () => {
  const lines = logOf((scheduler) => ({
    storage: () => timer(10, scheduler).pipe(mergeMap(() => throwError(() => new Error('EIO')))),
  }))
  expect(lines).toEqual(['rxraft a: the node has failed and stopped: EIO'])
})

it('warnings about strangers cannot crowd out the failure of the node', () => {
  const lines: string[] = []
  const log = warnings('a', (line) => lines.push(line))
  const notice: Notice = { type: 'notice', source: 'engine', code: 'node-failed', message: 'dead' }
  for (let i = 0; i < 200; i++) log({ ...notice, code: 'peer-refused', peer: `${i}`, message: '' })
  log(notice)
  expect(lines.at(-1)).toBe('rxraft a: dead')
})

it.each<[string, Partial<RaftOptions<number, number, number>>]>([
  ['the storage has completed', { storage: pipe(memory(), take(1)) }],
  ['the transport has completed', { transport: () => EMPTY }],
  ['for 5 s the log is not loaded', { storage: () => NEVER }],
  [
    'does not acknowledge a save',
    {
      storage: pipe(
        memory(),
        filter(({ type }) => type !== 'saved'),
      ),
    },
  ],
  [
    'a snapshot does not advance',
    {
      snapshotEntries: 2,
      storage: pipe(
        memory(),
        filter(({ type }) => type !== 'chunkWritten'),
      ),
    },
  ],
])('the log says once: %s', (text, options) => {
  expect(logOf(() => options).filter((line) => line.includes(text))).toHaveLength(1)
})

it('a stop writes the throws of apply that the limit has held back', () => {
  expect(logOf(() => ({}), { 0: -1, 1000: -1, 2000: -1 })).toEqual([
    expect.stringMatching(/at entry \d+$/),
    expect.stringMatching(/, and 1 more times since the last notice$/),
  ])
})

it('a restart does not report the throws of apply again', () => {
  const storage = memory()
  expect(logOf(() => ({ storage }), { 0: -1, 1000: -1 })).toHaveLength(2)
  expect(logOf(() => ({ storage }))).toEqual([])
})

it('a throw of apply gives a notice once a minute, and a metric', () => {
  const meter = new Meter()
  expect(logOf(() => ({}), { 0: -1, 1000: -1, 2000: -1, 3000: 1, 70_000: -1 }, meter)).toEqual([
    expect.stringMatching(/`apply` threw \w*Error in .+ at entry \d+$/),
    expect.stringMatching(/, and 2 more times since the last notice$/),
  ])
  const node = raft({ id: 'a', machine, storage: memory() })
  const counts: number[] = []
  node.status$.subscribe((status) =>
    counts.push(meter.read(status, node.callCounts(), 0, 0).failedCommands),
  )
  expect(counts).toEqual([4])
})

it.each([
  ['a stall and an election', 2000, 2001, 1],
  ['an election without a stall', 1, 2, 0],
])('after %s the log has the right number of notices', (_, second, third, count) => {
  const messages: string[] = []
  const onStep = stallWatch((message) => messages.push(message))
  const state = stateWith({ role: leaderRole({}), term: 1 })
  onStep(stepWith({ at: 0, state }))
  onStep(stepWith({ at: second, state }))
  expect(messages).toEqual([])
  onStep(stepWith({ at: third, state: stateWith({ term: 2 }) }))
  expect(messages).toEqual(Array(count).fill(expect.stringContaining('stalled for 2000 ms')))
})
