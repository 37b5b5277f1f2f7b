// @module-tag search
// Simulates changes that race with firings, under crashes, partitions and snapshots. A model then reads the log.

import { merge } from 'rxjs'
import { coordinate, coordination, type CoordinationCommand as Command } from 'rxraft/coordination'
import { seeded } from 'rxraft/testing'
import { expect } from 'vitest'
import { createWorld, record } from './world.ts'
import { itSampled } from '../../support/releaseTier.ts'
import { seedsOf } from '../../support/searches.ts'

const SEEDS = seedsOf(Number(process.env['SEEDS'] ?? 4))

function simulate(seed: number) {
  const world = createWorld({
    seed,
    snapshotEntries: 40,
    snapshotTailBytes: 0,
    fingerprintEntries: 16,
  })
  const { servers, pass, now, crash, restart, isolate, heal } = world
  const random = seeded(seed)
  const pick = <T>(...items: T[]): T => items[Math.floor(random() * items.length)]!
  const shops = new Map([['a', world.a]])
  const commits = record(
    merge(
      ...servers.ids.map((id) =>
        servers.watch(id, (node) => (shops.set(id, coordinate(node)), node.commits$)),
      ),
    ),
  )
  for (let i = 0; i < 300; i++) {
    // Most changes are on their way while a firing is.
    pass(pick(0, 1, Math.max(0, 100 - (now() % 100) - pick(0, 1, 2, 3, 4))))
    const [queue, name] = [shops.get(pick(...'abc'))!.queue('q'), pick('x', 'y')]
    const set = () => queue.setSchedule(name, { every: pick(100, 100, 200) }, i, { missed: 'all' })
    const change = pick<() => Promise<unknown>>(
      set,
      set,
      set,
      set,
      () => queue.deleteSchedule(name),
      () => queue.removeAll('waiting'),
    )
    change().catch(() => undefined)
    if (random() < 0.15)
      pick<(id: string) => void>(
        crash,
        isolate,
        restart,
        restart,
        restart,
        restart,
        heal,
        heal,
      )(pick(...'abc'))
  }
  heal()
  servers.ids.forEach(restart)
  pass(5050 - (now() % 100))
  const log = [...new Map(commits.values.map((it) => [it.index, it])).values()]
  return { log: log.sort((a, b) => a.index - b.index), end: now() }
}

interface Expected {
  readonly every: number
  readonly value: Uint8Array
  /** The next job is for the first time after this. */
  after: number
  readonly fired: number[]
}

const nextOf = ({ after, every }: Expected) => (Math.floor(after / every) + 1) * every

function follow(model: Map<string, Expected>, command: Command): void {
  if (command.type === 'deleteSchedule') model.delete(command.schedule)
  if (command.type !== 'setSchedule') return
  const { every } = command.timing.when as { every: number }
  const old = model.get(command.schedule)
  const fired = old?.fired ?? []
  const after = old?.every === every ? old.after : Math.max(command.after!, ...fired)
  model.set(command.schedule, { every, value: command.job.value, after, fired })
}

itSampled(SEEDS, 3)(
  'each time of a schedule gets one job, with the latest value, until it is deleted: seed %i',
  (seed) => {
    const { log, end } = simulate(seed)
    const machine = coordination.coordination
    const model = new Map<string, Expected>()
    // The world has switched the rules before the recording began.
    let [state] = machine.apply(
      machine.initial,
      { type: 'upgrade', rules: 5 },
      { index: 1, term: 1 },
    )
    let lastId = 0
    for (const entry of log) {
      const [, command] = entry.command
      ;[state] = machine.apply(state, command, entry)
      follow(model, command)
      for (const { id, firing, value } of state.tables.jobs.scan(['q'], Infinity, [
        'q',
        lastId + 1,
      ])) {
        const expected = model.get(firing!.schedule)!
        expect([firing!.due, ...value]).toEqual([nextOf(expected), ...expected.value])
        expected.fired.push((expected.after = firing!.due))
        lastId = id
      }
    }
    expect([...model.values()].filter((expected) => nextOf(expected) < end)).toEqual([])
    expect(lastId).toBeGreaterThan(0)
  },
)
