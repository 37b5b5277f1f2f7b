import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  propose,
  resize,
  setLinks,
  setRunning,
  setSlow,
} from '../../../tools/playground/model/edits.ts'
import type { Edit } from '../../../tools/playground/model/edits.ts'
import { hashOf, placeOf } from '../../../tools/playground/model/link.ts'
import { momentOf } from '../../../tools/playground/model/moment.ts'
import { READY, startOf } from '../../../tools/playground/model/ready.ts'
import { run } from '../../../tools/playground/model/run.ts'
import { BadScenario, scenarioOf, type Rows } from '../../../tools/playground/model/scenario.ts'
import { resultOf } from '../../../tools/playground/model/words.ts'
import { clicked } from './clicks.ts'

const after = (rows: Rows, at: number, ...edits: Edit[]) =>
  edits.reduce((place, edit) => edit(place), { scenario: scenarioOf(3, rows), at })

describe('clicks in the playground', () => {
  it.each<[string, Rows, Edit[], Rows]>([
    ['one link is a cut', {}, [setLinks('a', ['b'], false)], { cuts: '--(a>b|b>a)' }],
    [
      'two links are a partition',
      {},
      [setLinks('a', ['b'], false), setLinks('c', ['a'], false)],
      { network: '--(a|bc)' },
    ],
    [
      'a second click undoes a cut',
      {},
      [setLinks('a', ['b'], false), setLinks('a', ['b'], true)],
      {},
    ],
    ['a restart undoes a crash', { crash: '--(ab)' }, [setRunning('a', true)], { crash: '--b' }],
    ['commands of one column are a group', {}, [propose('a'), propose('a')], { 'to-a': '--(xy)' }],
    ['slow disks add up', { slow: 'c' }, [setSlow('a', true)], { slow: 'c-(ac)' }],
    [
      'new servers join the largest group, and the newcomer stays one',
      { network: '(a|bc)', add: 'd', 'to-d': 'x' },
      [resize(5)],
      { network: '(a|bcde)', add: 'f', 'to-f': 'x' },
    ],
  ])('%s', (_, rows, edits, expected) => {
    expect(after(rows, 2, ...edits).scenario.rows).toEqual(expected)
  })

  it('a click within the width of a group takes effect behind it', () => {
    expect(after({ network: '(a|bc)' }, 2, setLinks('a', ['b', 'c'], true))).toEqual({
      scenario: { size: 3, rows: { network: '(a|bc)h' } },
      at: 6,
    })
  })
})

describe('links to the playground', () => {
  it('a link holds any scenario that clicks make', () => {
    fc.assert(
      fc.property(clicked, fc.nat(59), (scenario, at) => {
        expect(placeOf(hashOf(scenario, at))).toEqual({ scenario, at })
      }),
      { numRuns: 40 },
    )
  })

  it('rows may have spaces, times and the long dashes of phones', () => {
    expect(scenarioOf(3, { crash: ' 3ms a —b -- ', slow: '---' }).rows).toEqual({
      crash: '---a--b',
    })
  })

  it.each([
    ['#crash=a', 'no number of servers'],
    ['#servers=4', '“4” servers'],
    ['#servers=3&at=-1', 'the time “-1”'],
    ['#servers=3&crash=a&crash=b', '“crash” twice'],
    ['#servers=3&__proto__=a', 'no row “__proto__”'],
    ['#servers=3&to-d=x', 'no row “to-d”'],
    ['#servers=3&crash=--d', '“d” at 2 ms. Expected a server from a to c'],
    ['#servers=3&network=-(a|ab)', '“(a|ab)” at 1 ms'],
    ['#servers=3&cuts=(a>b', '“(” at 0 ms'],
    ["#servers=3&to-a=')", "“'” at 0 ms"],
    ['#servers=3&to-a=%E0%A4%A', 'Expected a letter'],
    ['#servers=3&crash=99999999999999s+a', 'must end within 200 ms'],
    [`#servers=3&to-a=${'x'.repeat(200)}&to-b=y`, '201 letters'],
  ])('the link %s is refused with a reason', (hash, reason) => {
    expect(() => placeOf(hash)).toThrow(BadScenario)
    expect(() => placeOf(hash)).toThrow(reason)
  })
})

describe('what callers get in the playground', () => {
  const told = (rows: Rows) => run(scenarioOf(3, rows)).results.map(resultOf)

  it('a command that the others commit after its server crashed has an unknown outcome', () => {
    expect(told({ 'to-a': '18ms y', crash: '19ms a' })).toEqual([
      expect.stringMatching(/^y has an unknown outcome/),
    ])
  })

  it('a change of members whose leader crashed has an unknown outcome', () => {
    expect(told({ remove: '18ms c', crash: '19ms a' })).toEqual([
      expect.stringMatching(/^Whether c is removed is unknown/),
    ])
  })

  it('a command that reaches no log fails', () => {
    expect(told({ 'to-a': '20ms y', crash: '19ms a' })).toEqual([expect.stringMatching(/^y fails/)])
  })
})

describe('a moment in the playground', () => {
  it('only the first ready scenario begins without a leader, and none misses a marble', () => {
    for (const { scenario } of READY) {
      const start = startOf(scenario)
      const { leaders } = momentOf(run(scenario), start)
      expect(leaders).toHaveLength(scenario === READY[0].scenario ? 0 : 1)
      for (const row of Object.values(scenario.rows)) expect(row!.slice(0, start)).toMatch(/^-*$/)
    }
  })

  it('a log shows what its disk lacks, and a crash loses that', () => {
    const recorded = run(scenarioOf(3, { slow: '14ms c', 'to-a': '15ms x', crash: '18ms c' }))
    const logAt = (at: number) => momentOf(recorded, at).servers[2]!.log.map((it) => it.progress)
    expect([logAt(17), logAt(18)]).toEqual([['committed', 'unsaved'], ['committed']])
  })

  it('no server fails, and exactly the messages that are drawn as lost do not arrive', () => {
    const property = fc.property(clicked, (scenario) => {
      const recorded = run(scenario)
      expect(recorded.results.filter(({ row }) => row === 'crash')).toEqual([])
      for (let at = 0; at < recorded.length; at++) {
        for (const { to, message, isLost } of momentOf(recorded, at).flights) {
          // A reply that changes nothing joins a later step, and there may be none.
          if (!isLost && /Reply|appended/.test(message.type)) continue
          const hasArrived = recorded.servers
            .find(({ id }) => id === to)!
            .steps.flatMap(({ value }) => value.events)
            .some((event) => event.type === 'received' && event.envelope.message === message)
          if (at < recorded.length - 1) expect(hasArrived, `${at} ms`).toBe(!isLost)
        }
      }
    })
    fc.assert(property, { numRuns: 8 })
  })
})
