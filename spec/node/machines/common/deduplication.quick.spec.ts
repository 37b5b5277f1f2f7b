// @module-tag search
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type {
  RequestHeader,
  Session,
  SessionLimits,
} from '../../../../lib/protocol/requests/sessions.ts'
import type { AppliedBatch } from '../../../../lib/protocol/events.ts'
import { initialConfiguration } from '../../../../lib/protocol/members.ts'
import { msgpack } from '../../../../lib/codec.ts'
import { createApplication } from '../../../../node/machines/reducer/application.ts'
import type { AppliedRequests } from '../../../../node/machines/common/deduplication.ts'
import type { CommandResult } from '../../../../node/machines/common/sessions.ts'
import { commands, requests } from '../../../operators/support.ts'

/** Writes words down, and refuses bad ones. */
const machine = {
  initial: [] as readonly string[],
  apply: (words: readonly string[], word: string) => {
    if (word.startsWith('bad')) throw new RangeError(word)
    return [[...words, word], { place: words.length + 1 }] as const
  },
  query: (words: readonly string[], _: 'all') => words,
}

const running = () => createApplication(machine, msgpack<string>())
type App = ReturnType<typeof running>

/** Another server that begins with a snapshot of this one, taken in chunks of so many bytes. */
function moved(app: App, meddle: () => void = () => undefined, size = 7): App {
  const { position, next } = app.capture()
  meddle()
  let all = new Uint8Array()
  next(
    (given) => (all = Uint8Array.from(given)),
    (error) => expect.unreachable(String(error)),
  )
  const other = running()
  const mark = { ...position, members: initialConfiguration(['a']) }
  for (let offset = 0; offset < all.length; offset += size) {
    const bytes = all.subarray(offset, offset + size)
    other.restore({ mark, offset, bytes, isLast: offset + size >= all.length })
  }
  return other
}

const roomy: SessionLimits = { sessions: 100, results: 100, entries: 1000 }
const session: Session = { index: 1, term: 1 }
const named = (sequence: number, lowest = 0, its = session): RequestHeader => ({
  session: its,
  sequence,
  lowest,
})

const answersOf = (applied: AppliedBatch) =>
  (applied as AppliedRequests<string, unknown>).entryResults as (CommandResult | undefined)[]

describe('requests', () => {
  it('a request is applied once, and its repetition gets the first result with its index', () => {
    const app = running()
    const { results, entryResults } = app.apply(
      requests(1, 1, roomy, [named(0), 'x'], [named(0), 'x'], [named(1), 'y']),
    ) as AppliedRequests<string, unknown>
    expect(results).toEqual([
      { index: 2, term: 1, command: 'x', ok: true, result: { place: 1 } },
      { index: 4, term: 1, command: 'y', ok: true, result: { place: 2 } },
    ])
    const first = { index: 2, term: 1, ok: true, result: { place: 1 } }
    const other = { index: 4, term: 1, ok: true, result: { place: 2 } }
    expect(entryResults).toEqual([
      { index: 1, term: 1, ok: true, result: session },
      first,
      first,
      other,
    ])
    const later = app.apply(requests(5, 7, [named(0), 'x']))
    expect(later).toMatchObject({ results: [], entryResults: [first] })
    expect(app.facts.sessions.find(named(0))).toEqual(first)
    expect(app.query('all')).toEqual(['x', 'y'])
    expect(app.facts.skipped.piece()).toEqual({ base: 0, indexes: [3, 5] })
  })

  it('the repetition of a failed request gets the same error, without another call of the reducer', () => {
    const app = running()
    app.apply(requests(1, 1, roomy, [named(0), 'bad']))
    const refused = { index: 2, term: 1, ok: false, error: new RangeError('bad') }
    expect(answersOf(app.apply(requests(3, 1, [named(0), 'bad'])))).toEqual([refused])
    expect(answersOf(moved(app).apply(requests(4, 1, [named(0), 'bad'])))).toEqual([refused])
  })

  it('requests of an unknown session are not applied, not even with the index of another', () => {
    const app = running()
    app.apply(requests(1, 1, roomy))
    const unknown = { index: 2, term: 1 }
    const namesake = { index: 1, term: 2 }
    const applied = app.apply(
      requests(2, 2, [named(0, 0, unknown), 'x'], [named(0, 0, namesake), 'y']),
    )
    expect(applied).toMatchObject({ results: [], entryResults: [undefined, undefined] })
    expect(app.facts.sessions.find(named(0, 0, namesake))).toBeUndefined()
    expect(app.query('all')).toEqual([])
  })

  it('requests below the first outstanding number are forgotten, and not applied again', () => {
    const app = running()
    app.apply(requests(1, 1, roomy, [named(0), 'x'], [named(1), 'y'], [named(2, 2), 'z']))
    expect([0, 1, 2].map((number) => app.facts.sessions.find(named(number))?.index)).toEqual([
      undefined,
      undefined,
      4,
    ])
    const late = app.apply(requests(5, 1, [named(0), 'x'], [named(1), 'y']))
    expect(late).toMatchObject({ results: [], entryResults: [undefined, undefined] })
    expect(app.query('all')).toEqual(['x', 'y', 'z'])
  })

  it('a session keeps a limited number of results, and drops the one with the lowest number', () => {
    const app = running()
    const few = { ...roomy, results: 2 }
    app.apply(requests(1, 1, few, [named(0), 'x'], [named(1), 'y'], [named(2), 'z']))
    const again = app.apply(requests(5, 1, [named(0), 'x'], [named(1), 'y'], [named(2), 'z']))
    expect(answersOf(again).map((item) => item?.index)).toEqual([undefined, 3, 4])
    expect(app.query('all')).toEqual(['x', 'y', 'z'])
  })

  it('the least recently used session goes when there are too many', () => {
    const app = running()
    const two = { ...roomy, sessions: 2 }
    app.apply(requests(1, 1, two, two, [named(0), 'x'], two))
    const other = { index: 2, term: 1 }
    const applied = app.apply(requests(5, 1, [named(1), 'y'], [named(0, 0, other), 'z']))
    expect(answersOf(applied).map((item) => item?.index)).toEqual([5, undefined])
  })

  it('the least recently used session goes even after sessions took turns', () => {
    const app = running()
    const two = { ...roomy, sessions: 2 }
    const other = { index: 2, term: 1 }
    app.apply(requests(1, 1, two, two, [named(0), 'x'], [named(0, 0, other), 'y'], two))
    const applied = app.apply(requests(6, 1, [named(1), 'z'], [named(1, 0, other), 'w']))
    expect(answersOf(applied).map((item) => item?.index)).toEqual([undefined, 7])
  })

  it('a session expires after a number of entries of any kind [F44]', () => {
    const last = (used: number): unknown => {
      const app = running()
      app.apply(requests(1, 1, { ...roomy, entries: 10 }))
      app.apply(requests(2, 1, [named(0), 'x']))
      app.apply(commands(3, 1, ...Array.from({ length: used - 3 }, () => 'w')))
      return answersOf(app.apply(requests(used, 1, [named(1), 'y'])))[0]?.index
    }
    expect([12, 13].map(last)).toEqual([12, undefined])
  })

  it('malformed requests change nothing', () => {
    const app = running()
    const batch = { ...requests(1, 1, roomy), bytes: new Uint8Array([2, 0, 0, 0, 1, 2]) }
    expect(app.apply(batch)).toMatchObject({ results: [], entryResults: [undefined] })
  })

  it('a snapshot contains the sessions as they were when it began', () => {
    const app = running()
    app.apply(requests(1, 1, roomy, [named(0), 'x'], [named(0), 'x']))
    const other = moved(app, () => {
      app.apply(requests(4, 1, [named(1, 1), 'y'], [named(1, 1), 'y']))
    })
    expect(other.facts.sessions.find(named(0))).toMatchObject({ index: 2 })
    expect(other.facts.sessions.find(named(1))).toBeUndefined()
    expect(other.facts.skipped.piece()).toEqual({ base: 0, indexes: [3] })
    other.apply(requests(4, 1, [named(1, 1), 'y'], [named(1, 1), 'y']))
    expect(other.query('all')).toEqual(app.query('all'))
    expect(other.facts.skipped.piece()).toEqual(app.facts.skipped.piece())
  })

  it('requests whose results cannot be encoded are not applied again after a snapshot', () => {
    const strange = {
      ...machine,
      apply: (words: readonly string[], word: string) => [[...words, word], Symbol(word)] as const,
    }
    const app = createApplication(strange, msgpack<string>())
    app.apply(requests(1, 1, roomy, [named(0), 'x']))
    const other = moved(app)
    const applied = other.apply(requests(3, 1, [named(0), 'x']))
    expect(applied).toMatchObject({ results: [], entryResults: ['succeeded'] })
    expect(moved(other).apply(requests(4, 1, [named(0), 'x']))).toMatchObject({ results: [] })
  })
})

/** What stands in the log: a new session, or a request of the so-manieth session that there ever was. */
type Move = { readonly limits: SessionLimits } | Asked

interface Asked {
  readonly who: number
  readonly sequence: number
  readonly lowest: number
  readonly isBad: boolean
}

const limits = fc.record({
  sessions: fc.integer({ min: 1, max: 4 }),
  results: fc.integer({ min: 1, max: 5 }),
  entries: fc.integer({ min: 1, max: 30 }),
})
const move: fc.Arbitrary<Move> = fc.oneof(
  { weight: 1, arbitrary: fc.record({ limits }) },
  {
    weight: 8,
    arbitrary: fc.record({
      who: fc.nat(5),
      sequence: fc.nat(8),
      lowest: fc.nat(4),
      isBad: fc.boolean(),
    }),
  },
)

interface Known {
  readonly index: number
  readonly limits: SessionLimits
  used: number
  lowest: number
  readonly firsts: Map<number, number>
}

/** By the letter: which entry's outcome each entry has. Slow, and written in another way. */
function expected(moves: readonly Move[]): (number | undefined)[] {
  const opened: number[] = []
  let known: Known[] = []
  return moves.map((move, i) => {
    const index = i + 1
    if ('limits' in move) {
      opened.push(index)
      known.sort((a, b) => b.used - a.used)
      known = known.slice(0, move.limits.sessions - 1)
      known.push({ index, limits: move.limits, used: index, lowest: 0, firsts: new Map() })
      return index
    }
    const found = known.find((its) => its.index === opened[move.who])
    if (found === undefined) return undefined
    if (index - found.used > found.limits.entries) {
      known = known.filter((its) => its !== found)
      return undefined
    }
    found.used = index
    found.lowest = Math.max(found.lowest, Math.min(move.lowest, move.sequence))
    if (move.sequence < found.lowest) return undefined
    const first = found.firsts.get(move.sequence)
    if (first !== undefined) return first
    found.firsts.set(move.sequence, index)
    const kept = [...found.firsts.keys()].filter((sequence) => sequence >= found.lowest)
    if (kept.length > found.limits.results) found.lowest = Math.min(...kept) + 1
    return index
  })
}

it('any requests in any order are applied like in a simple model, with snapshots in between [F45]', () => {
  const schedule = fc.array(move, { minLength: 1, maxLength: 80 })
  fc.assert(
    fc.property(
      schedule,
      fc.array(fc.nat(80)),
      fc.integer({ min: 1, max: 5 }),
      (moves, cuts, size) => {
        let app = running()
        const opened: number[] = []
        const firsts: (number | undefined)[] = []
        const applied: string[] = []
        const wordOf = (asked: Asked): string =>
          `${asked.isBad ? 'bad' : 'word'} ${asked.who} ${asked.sequence}`
        const entries = moves.map((move, i) => {
          if ('limits' in move) {
            opened.push(i + 1)
            return move.limits
          }
          const its = { index: opened[move.who] ?? 1000, term: 1 }
          return [named(move.sequence, move.lowest, its), wordOf(move)] as const
        })
        for (let from = 0; from < entries.length; from += size) {
          if (cuts.includes(from)) app = moved(app, undefined, 50)
          const batch = requests(from + 1, 1, ...entries.slice(from, from + size))
          const { results, entryResults } = app.apply(batch) as AppliedRequests<string, unknown>
          firsts.push(...entryResults.map((item) => (item as CommandResult | undefined)?.index))
          applied.push(...results.map(({ index, command }) => `${index} ${command}`))
        }
        expect(firsts).toEqual(expected(moves))
        const once = moves.flatMap((move, i) =>
          'limits' in move || firsts[i] !== i + 1 ? [] : [`${i + 1} ${wordOf(move)}`],
        )
        expect(applied).toEqual(once)
        const words = applied.map((text) => text.slice(text.indexOf(' ') + 1))
        expect(app.query('all')).toEqual(words.filter((text) => !text.startsWith('bad')))
      },
    ),
    { numRuns: 300 },
  )
})
