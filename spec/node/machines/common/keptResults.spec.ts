// @module-tag search
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import fc from 'fast-check'
import { Table } from 'rxraft/table'
import { describe, expect, it } from 'vitest'
import { LATEST_LEVEL } from '../../../../lib/protocol/additions/levels/levels.ts'
import { FLOOR } from '../../../../lib/protocol/requests/floors.ts'
import { createApplication } from '../../../../node/machines/reducer/application.ts'
import { importReleased } from '../../../../tools/rig/released.ts'
import { MIB, RequestLog } from './requestLog.ts'
import { runsOf } from '../../../support/searches.ts'
import { frozen } from '../../../support/frozen.ts'
import { newDirectory } from '../../../extensions/replica/support.ts'

type Module = Record<'createApplication', typeof createApplication>

const MODULE = 'node/machines/reducer/application.ts'
const { createApplication: createOld } = await importReleased<Module>(MODULE)

const TEXT = 'x'.repeat(MIB)
const times = <T>(length: number, make: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => make(i))
const pairs = () => times(128, (i) => [i, TEXT.slice(0, 8192)] as const)
const isKept = (log: RequestLog, index: number): boolean =>
  log.app.facts.sessions.find({ session: { index, term: 1 }, sequence: 0 }) !== undefined

/** Each takes a mebibyte. */
const LARGE: Record<string, () => unknown> = {
  'a string': () => TEXT,
  bytes: () => new Uint8Array(MIB),
  'a list of rows': () => ({ rows: pairs().map(([id, text]) => ({ id, text })) }),
  'a map': () => new Map(pairs()),
  'a set': () => new Set(pairs()),
  'a dictionary': () => Object.fromEntries(pairs()),
  'a list with one large item': () => times(100, (i) => (i === 37 ? TEXT : i)),
}

describe('the bound of 16 MiB', () => {
  it.each(Object.keys(LARGE))(
    'drops the oldest results, and applies no retry of them: %s',
    (kind) => {
      const log = new RequestLog(LARGE[kind]!)
      const sessions = times(24, () => log.visit())
      const dropped = sessions.filter((session) => !isKept(log, session))
      expect(dropped).not.toEqual([])
      expect(dropped).not.toContain(sessions.at(-1))
      expect(log.restart()).toBeLessThan(16.1 * MIB)
      for (const session of dropped) expect(log.send(session, 0)).toBe('succeeded')
      expect(log.applied).toHaveLength(24)
    },
  )

  it.each([
    ['list', (rows: unknown[]) => rows],
    ['map', (rows: unknown[]) => new Map(rows.entries())],
  ])('finds the one large row of a long %s within 16 batches', (_, collect) => {
    const log = new RequestLog(() => collect(times(1000, (i) => (i === 500 ? TEXT : i))))
    const sessions = times(80, () => log.visit())
    expect(sessions.slice(0, -16).filter((it) => isKept(log, it)).length).toBeLessThan(16)
  })

  it('does not say that a command has succeeded whose error it has dropped', () => {
    const log = new RequestLog((command) => {
      if (command === 'bad') throw new Error(TEXT)
      return TEXT
    })
    const session = log.open()
    times(20, (i) => log.send(session, i, i === 1 ? 'bad' : ''))
    log.restart()
    expect(times(3, (i) => log.send(session, i))).toEqual(['succeeded', undefined, 'succeeded'])
  })

  it('keeps a small result while large ones pass, and drops only itself for a huge one', () => {
    const log = new RequestLog((size) => 'x'.repeat(Number(size)))
    const [small, large, huge] = [100, MIB, 17 * MIB].map((size) => log.visit(String(size)))
    expect([isKept(log, large!), isKept(log, huge!)]).toEqual([true, false])
    times(100, () => log.visit(String(MIB)))
    expect([isKept(log, small!), isKept(log, large!)]).toEqual([true, false])
  })

  it.each<[string, (log: RequestLog, session: number) => unknown]>([
    ['an acknowledgement', (log, session) => log.acknowledge(session, 1)],
    ['the next command', (log, session) => log.send(session, 1, 'small', 1)],
    ['the limit of results', (log, session) => log.send(session, 1, 'small')],
    ['the age of the session', (log, session) => [log.open(), log.open(), log.send(session, 1)]],
    ['the limit of sessions', (log) => log.open({ sessions: 1 })],
  ])('gets back the bytes that are freed by %s', (_, free) => {
    const log = new RequestLog((command) => command || TEXT)
    for (let i = 0; i < 20; i++) {
      const session = log.open({ results: 1, entries: 2 })
      log.send(session, 0)
      free(log, session)
      expect(isKept(log, session)).toBe(false)
    }
    expect(times(15, () => log.visit()).filter((session) => isKept(log, session))).toHaveLength(15)
  })

  it('keeps results with cycles, shared parts or a getter that throws', () => {
    const graph = times(1000, () => ({ all: [] as unknown[] }))
    for (const node of graph) node.all = graph
    const trap = Object.defineProperty({}, 'field', {
      enumerable: true,
      get: () => expect.unreachable(),
    })
    const log = new RequestLog((name) => ({ graph, trap })[name])
    expect(['graph', 'trap'].map((name) => isKept(log, log.visit(name)))).toEqual([true, true])
  })

  it.each(['today', '0.6'] as const)(
    'holds for the tables in a snapshot of %s, and keeps the results behind them',
    async (release) => {
      const rows = (name: string) => pairs().map(([key, text]) => [`${name}/${key}`, text] as const)
      const resultOf = (name: string) => name && Table.from(rows(name))
      function write(directory: string, level: number, create = createApplication) {
        const log = new RequestLog(resultOf, create)
        log.app.facts.seal = level
        const [sessions, last] = [times(17, (i) => log.visit(String(i))), log.visit()]
        writeFileSync(join(directory, 'snapshot'), log.snapshot())
        return { sessions, last }
      }
      const ofToday = (directory: string) => ({ directory, value: write(directory, LATEST_LEVEL) })
      const { directory, value } =
        release === 'today'
          ? ofToday(newDirectory())
          : await frozen(release, 'kept-tables', async ({ directory, load }) =>
              write(directory, 5, (await load<Module>(MODULE)).createApplication),
            )
      const [{ sessions, last }, snapshot] = [value, readFileSync(join(directory, 'snapshot'))]
      const log = new RequestLog(resultOf)
      log.restore(snapshot, last + 1)
      expect(snapshot.length > 16 * MIB).toBe(release === '0.6')
      expect(sessions.filter((session) => isKept(log, session))).toHaveLength(15)
      expect(log.send(sessions[16]!, 0)).toBe('succeeded')
      expect(log.send(last, 0)).toMatchObject({ result: '' })
    },
  )
})

it('acknowledged results leave nothing in a snapshot, and a request that was left out is still applied', () => {
  const log = new RequestLog(() => 'done')
  const session = log.open()
  for (let i = 0; i < 100; i++) if (i !== 97) log.send(session, i)
  log.acknowledge(session, 99)
  log.restart()
  expect(log.app.facts.sessions.list()[0]!.results).toMatchObject([
    [98, 'expired'],
    [99, { result: 'done' }],
  ])
  for (const i of [0, 97, 98, 99]) log.send(session, i, String(i))
  expect(log.applied.slice(99)).toEqual(['97'])
})

it('a floor ends the earlier requests that were never applied, and keeps the results of the others', () => {
  const log = new RequestLog((command) => command)
  const session = log.open()
  log.send(session, 0, 'first')
  log.send(session, 2, 'floor', FLOOR)
  const retries = () => times(3, (i) => log.send(session, i, 'late'))
  expect(retries()).toMatchObject([{ result: 'first' }, 'belowFloor', { result: 'floor' }])
  log.restart()
  expect(retries()).toMatchObject([undefined, undefined, { result: 'floor' }])
  expect(log.applied).toEqual(['first', 'floor'])
})

it('any log gives the same state as in 0.9, also with floors, whichever results are dropped and whichever release reads a snapshot', () => {
  // This counts as 6 MiB, and takes no time to store, because a symbol cannot be.
  const large = [Symbol(), TEXT.repeat(6)]
  const resultOf = (command: string) => (command.endsWith('large') ? large : command)
  const step = fc.record({
    kind: fc.constantFrom('small', 'large', 'large', 'large', 'acknowledge', 'open', 'restart'),
    session: fc.nat(2),
    sequence: fc.nat(6),
    lowest: fc.constantFrom(0, 0, 0, 1, 3),
    floor: fc.constantFrom(0, 0, 0, 0, 0, 0, 0, FLOOR),
  })
  let dropped = 0
  const property = fc.property(fc.array(step, { minLength: 60, maxLength: 90 }), (steps) => {
    const [today, old] = [createApplication, createOld].map((create) => {
      const log = new RequestLog(resultOf, create)
      const open = () => log.open({ sessions: 3, results: 4, entries: 15 })
      const sessions = times(3, open)
      steps.forEach(({ kind, session, sequence, lowest, floor }, i) => {
        if (kind === 'open') sessions[session] = lowest > 1 ? open() : sessions[session]!
        else if (kind === 'acknowledge') log.acknowledge(sessions[session]!, sequence)
        else if (kind === 'restart') log.restart(lowest > 1 ? createOld : create)
        else if (
          log.send(sessions[session]!, sequence, `${i} ${kind}`, floor + lowest) === 'succeeded'
        )
          dropped++
      })
      return [log.applied, log.app.facts.skipped.piece()]
    })
    expect(today).toEqual(old)
  })
  fc.assert(property, { numRuns: runsOf(100) })
  expect(dropped).toBeGreaterThan(runsOf(100) / 2)
})
