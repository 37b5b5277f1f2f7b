import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { raft } from 'rxraft'
import {
  coordinate,
  coordination,
  namesIn,
  sqliteCoordination,
  type CoordinationCommand as Command,
  type CoordinationState,
} from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { memory } from 'rxraft/storage/memory'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { applyCommand } from '../../../extensions/coordination/machine/apply.ts'
import { sizeOf } from '../../../extensions/coordination/machine/jobs.ts'
import { createTables, type Table } from '../../../extensions/coordination/machine/tables.ts'
import { NAMES, randomHistory, sessionOf, tickOf, value } from './commands.ts'
import { record } from './world.ts'

const machine = coordination.coordination
const folder = mkdtempSync(join(tmpdir(), 'rxraft-coordination-'))
afterAll(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }))

const piecesOf = (state: CoordinationState) => [...machine.snapshot(state)]

describe('the machine of coordination', () => {
  const history = randomHistory(1, 1999, 200, 400, 600, 900, 1150, 1400, 1650)

  it('gives the same results on SQLite as in memory', async () => {
    const durable = sqlite(join(folder, 'same.db'), sqliteCoordination)
    await durable.open()
    onTestFinished(async () => durable.close())
    await durable.upgrade!(1)
    const results = await durable.apply(
      history.map((entry) => ({ ...entry, command: ['coordination', entry.command] })),
    )
    await durable.commit([])
    const plain = (result: unknown) => JSON.stringify(structuredClone(result))
    expect(results.map(plain)).toEqual(history.map(({ result }) => plain({ ok: true, result })))
    const overview = { type: 'overview', name: '' } as const
    expect(await durable.query!(['coordination', overview])).toEqual(
      machine.query(history.at(-1)!.state, overview),
    )
  })

  it('reaches the same state from the snapshot of an earlier state, read after later commands', () => {
    const pieces = structuredClone(piecesOf(history[699]!.state))
    const run = {}
    const restored = history
      .slice(700)
      .reduce(
        (state, entry) => machine.apply(state, entry.command, { ...entry, run })[0],
        pieces.reduce(machine.restore, machine.initial),
      )
    expect(piecesOf(restored)).toEqual(piecesOf(history.at(-1)!.state))
  })

  it('keeps only counters once all jobs are removed and all sessions have ended', () => {
    let { state } = history.at(-1)!
    const apply = (command: Command) =>
      ([state] = machine.apply(state, command, { index: 2000, term: 1 }))
    // The history may end with a queue deleted.
    for (const name of NAMES) apply({ type: 'add', name, jobs: [{ value }] })
    for (const name of NAMES)
      for (const { id } of state.tables.jobs.scan([name])) apply({ type: 'remove', name, id })
    for (const name of NAMES)
      for (const type of ['unschedule', 'deleteShared'] as const) apply({ type, name })
    for (const name of NAMES)
      for (const schedule of NAMES)
        apply({ type: 'deleteSchedule', name, schedule, removeJobs: false })
    for (let i = 0; i < 20; i++) apply(tickOf(state, 10_000))
    expect(piecesOf(state).map(([table]) => table)).toEqual(['counters', 'queues'])
    expect(state.tables.queues.scan([])).toMatchObject(
      NAMES.map(() => ({ waiting: 0, blocked: 0, delayed: 0, running: 0, done: 0, failed: 0 })),
    )
  })

  it('counts the suspects and the bytes of done jobs right after every command', () => {
    for (const {
      state: { tables },
    } of history) {
      for (const { name, suspects = 0, doneBytes } of tables.queues.scan([])) {
        const jobs = (state: string) =>
          tables.jobs.scan([name]).filter((job) => job.state === state)
        expect(suspects).toBe(jobs('waiting').filter((job) => job.suspicion).length)
        if (doneBytes !== undefined)
          expect(doneBytes).toBe(jobs('done').reduce((sum, job) => sum + sizeOf(job), 0))
      }
    }
  })

  it('remembers a `once` only for its own job, or with a timer that ends it', () => {
    for (const { state } of history) {
      const { once, jobs, timers } = state.tables
      for (const name of NAMES) {
        const id = once.get([name, name])
        const job = id === undefined ? undefined : jobs.get([name, id])
        const isKept = job !== undefined && job.state !== 'done'
        expect(timers.get(['once', name, name]) !== undefined).toBe(id !== undefined && !isKept)
        if (job?.onceUntil === 'start') expect(job.attempt).toBe(0)
        if (job?.onceUntil === 'end') expect(['done', 'failed']).not.toContain(job.state)
      }
    }
  })

  it('reads as many rows for a job behind 5,000 blocked ones as behind 5', () => {
    const rowsRead = (length: number): number => {
      const { tables } = machine.initial.draft()
      const position = { index: 1, term: 1 }
      const jobs = [...Array.from({ length }, () => ({ value, key: 'busy' })), { value }]
      applyCommand(tables, { type: 'add', name: 'q', jobs }, position)
      const rows: unknown[] = []
      const counting = createTables((name) => {
        const table: Table<unknown> = tables[name]
        return {
          get: (key) => (rows.push(key), table.get(key)),
          scan: (prefix, limit) => table.scan(prefix, limit).filter((row) => rows.push(row)),
          scanNames: (...range) => table.scanNames(...range).filter((row) => rows.push(row)),
          page: (...range) => table.page(...range).filter((row) => rows.push(row)),
          set: (key, row) => table.set(key, row),
          delete: (key) => table.delete(key),
        }
      })
      const work = {
        type: 'work',
        name: 'q',
        session: sessionOf('s'),
        take: 3,
        keep: 0,
        onceFor: 0,
      } as const
      applyCommand(counting, { ...work, reports: [] }, position)
      applyCommand(counting, { ...work, reports: [{ id: 1, fence: 1, result: value }] }, position)
      return rows.length
    }
    expect(rowsRead(5000)).toBe(rowsRead(5))
  })

  it.each([
    null,
    { type: 'toString' },
    { type: 'add', name: 'q', jobs: [{ value }, { value, priority: 0.5 }] },
  ])('refuses the command %j before it changes anything', (command) => {
    const run = {}
    const state = machine.initial.draft(run)
    expect(() => machine.apply(state, command as Command, { index: 1, term: 1, run })).toThrow(
      'it should be',
    )
    expect(piecesOf(state)).toEqual([])
  })

  it('names the queue that a firing adds to, for the check of rights', () => {
    const timetable = { name: 's', expression: '@daily', timeZone: 'UTC', next: 2 }
    expect(
      namesIn({ type: 'fire', ...timetable, due: 1, add: { queue: 'q', job: { value } } }),
    ).toEqual(['s', 'q'])
  })

  it('runs a delayed job from SQLite after a restart', async () => {
    const storage = memory()
    const start = () => {
      const node = raft({
        id: 'a',
        storage,
        machine: sqlite(join(folder, 'restart.db'), sqliteCoordination),
      })
      return { queue: coordinate(node).queue('q'), running: node.connect() }
    }
    const first = start()
    const id = await first.queue.add('kept', { delay: 50 })
    first.running.unsubscribe()
    const { queue, running } = start()
    onTestFinished(() => running.unsubscribe())
    record(queue.work((job) => job.value))
    expect(await queue.result(id)).toBe('kept')
  })
})
