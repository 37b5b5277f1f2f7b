import { seeded } from 'rxraft/testing'
import { expect, it } from 'vitest'
import { isMark } from '../../../lib/protocol/entries/marks.ts'
import { findContradiction } from '../../../node/combine/contradiction.ts'
import { partVersionsAt } from '../../../node/combine/partVersions.ts'
import type { Part } from '../../../node/combine/types.ts'
import { pasted, release, till } from './releases.ts'

const judge = (next: object, ...earlier: Pick<Part, 'version'>[]) =>
  findContradiction(
    next,
    earlier.map((it) => partVersionsAt(it, it.version!)),
  )

const one = release({ a: 1 })
const two = release({ a: 1, b: 0 }, { since: { b: 1 }, upgrades: { a: [2] } })
const main = release({ a: 1, b: 0 }, { main: 'a', since: { b: 1 }, upgrades: { a: [2] } })

it.each<[string, Pick<Part, 'version'>, object]>([
  ['writes out its numbers', one, release({ a: 1 }, { upgrades: { a: [1] } })],
  ['adds a part without `since`', one, release({ b: 0, a: 1 })],
  [
    'adds a part with a used `since`',
    one,
    release({ a: 1, b: 0 }, { since: { b: 1 }, upgrades: { a: [1] } }),
  ],
  [
    'adds a part whose version has no upgrade',
    one,
    release({ a: 1, b: { ...till(1), upgrade: undefined } }, { upgrades: { a: [1], b: [1] } }),
  ],
  [
    'adds a forgotten `since`',
    release({ a: 1, b: 0 }),
    release({ a: 1, b: 0 }, { since: { b: 2 }, upgrades: { a: [1] } }),
  ],
  ['drops a `since` of the past', two, release({ a: 1, b: 0 }, { upgrades: { a: [2] } })],
  [
    'gives a part the version that its commands have seen',
    release({ a: 1, b: { ...till(), version: undefined } }),
    release({ a: 1, b: { ...till(1), upgrade: undefined } }, { upgrades: { a: [1], b: [1] } }),
  ],
  ['removes a part', two, release({ a: 1 }, { upgrades: { a: [2] } })],
  ['wraps a reducer', till(2), release({ a: 2 }, { main: 'a' })],
  ['unwraps a reducer', release({ a: 2 }, { main: 'a' }), till(2)],
  ['wraps a combined machine', main, release({ all: main }, { main: 'all' })],
  ['wraps a part', one, release({ a: release({ inner: 1 }, { main: 'inner' }) })],
  [
    'renames its main part',
    main,
    release({ c: 1, b: 0 }, { main: 'c', since: { b: 1 }, upgrades: { c: [2] } }),
  ],
  ['makes a part the main one', two, main],
  ['hides its parts', main, { ...main, parts: undefined }],
  ['shows its parts', { version: 2 }, two],
])('a release that %s contradicts no stored version', (_, before, after) => {
  expect(judge(after, before)).toBeUndefined()
})

it('a release that lacks a stored version of a part is told so', () => {
  expect(judge(release({ a: 0, b: 1 }), one)).toContain('code that has version 1 of "a"')
})

it('random histories pass, and the advice for random numbers restores the past', () => {
  const random = seeded(1)
  const upTo = (last: number) => 1 + Math.floor(random() * last)
  let refused = 0
  for (let run = 0; run < 100; run++) {
    const parts: Record<string, number> = { a: 0 }
    const since: Record<string, number> = {}
    let upgrades: Record<string, number[]> = {}
    const releases = [1, 2, 3, 4, 5].map((version) => {
      const name = 'abc'[upTo(3) - 1]!
      if (name in parts) upgrades = { ...upgrades, [name]: [...(upgrades[name] ?? []), version] }
      else since[name] = version
      parts[name] = upgrades[name]?.length ?? 0
      return release(parts, { since: { ...since }, upgrades })
    })
    const past = releases.slice(0, upTo(5))
    expect(judge(releases[4]!, ...past)).toBeUndefined()
    const drawn = Object.entries(upgrades).map(
      ([name, list]) => [name, list.map(() => upTo(6)).sort()] as const,
    )
    const problem = judge(release(parts, { upgrades: Object.fromEntries(drawn) }), ...past)
    if (problem === undefined) continue
    refused++
    const mended = release(parts, pasted(problem))
    expect(judge(mended, ...past)).toBeUndefined()
    for (const { name, upgrades: used } of partVersionsAt(mended, past.length).parts!)
      expect(used).toEqual((upgrades[name] ?? []).filter((at) => at <= past.length))
  }
  expect(refused).toBeGreaterThan(50)
})

it.each([
  null,
  {},
  { version: -1 },
  { version: 1, parts: null },
  { version: 1, parts: [{ version: 1 }] },
])('the versions %j make no mark', (partVersions) => expect(isMark({ partVersions })).toBe(false))
