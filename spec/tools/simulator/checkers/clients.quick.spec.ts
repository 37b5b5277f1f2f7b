import { describe, expect, it } from 'vitest'
import { operationsComplete } from '../../../../tools/simulator/checkers/clients/operationsComplete.ts'
import { convergence } from '../../../../tools/simulator/checkers/clients/convergence.ts'
import { exactlyOnce } from '../../../../tools/simulator/checkers/clients/exactlyOnce.ts'
import { linearizableHistory } from '../../../../tools/simulator/checkers/clients/linearizableHistory.ts'
import type { Request } from '../../../../tools/simulator/checkers/observation.ts'
import { stateMachineSafety } from '../../../../tools/simulator/checkers/raft/stateMachineSafety.ts'
import * as support from './support.ts'

const { applied, appliedRequests, batchOf, ended, entryOf, failed, follower, healed } = support
const { invoked, judge, leader, ok, returned, started, stopped, turn, unknown, word } = support

const get: Request = { type: 'get', key: 'k' }
const cas: Request = { type: 'cas', key: 'k', expected: 'x', value: 'y' }

describe('state machine safety: one entry at each index (§5.4.3)', () => {
  const applies = (id: string, batches: ReturnType<typeof applied>[], life = 1) =>
    turn(id, { life, applied: batches })
  const first = applied(entryOf(1, '1'))

  it('servers pass that apply the same entries in different batches', () => {
    const run = [
      applies('a', [first, applied(batchOf(2, 1, 'x', 'y'))]),
      applies('b', [first]),
      applies('b', [applied(batchOf(2, 1, 'x')), applied(batchOf(3, 1, 'y'))]),
      applies('a', [first, applied(batchOf(2, 1, 'x'))], 2),
    ]
    expect(judge(stateMachineSafety, run)).toEqual([])
  })

  it.each([
    ['another term', [applied(batchOf(2, 2, 'x'))], /applied 2@2/],
    ['other bytes', [applied(batchOf(2, 1, 'y'))], /other bytes/],
    ['an entry with another result', [applied(batchOf(2, 1, 'x'), ['undone'])], /"undone"/],
    [
      'an entry twice [bug 31]',
      [applied(batchOf(2, 1, 'x')), applied(batchOf(2, 1, 'x'))],
      /entry 2 after entry 2/,
    ],
    ['entries with a gap [bug 30]', [applied(batchOf(3, 1, 'x'))], /entry 3 after entry 1/],
    ['a batch with a missing result', [{ batch: batchOf(2, 1, 'x'), results: [] }], /0 results/],
  ])('a server is reported that applies %s', (_, batches, said) => {
    const run = [
      applies('a', [first, applied(batchOf(2, 1, 'x'))]),
      applies('b', [first, ...batches]),
    ]
    expect(judge(stateMachineSafety, run).join()).toMatch(said)
  })

  it('an incarnation is reported that does not start with the first entry', () => {
    const run = [applies('a', [first]), applies('a', [applied(batchOf(2, 1, 'x'))], 2)]
    expect(judge(stateMachineSafety, run)).toHaveLength(1)
  })
})

describe('operations complete: each gets one suitable response', () => {
  it('a client passes with one operation after the other', () => {
    const run = [
      invoked(1, get, 7),
      returned(1, { type: 'ok', value: undefined }, 7),
      invoked(2, cas, 7),
      invoked(3, word('x'), 8),
      returned(3, unknown, 8),
      returned(2, { type: 'ok', swapped: false }, 7),
      invoked(4, get, 7),
      healed,
    ]
    expect(judge(operationsComplete, [...run, returned(4, failed, 7), ended])).toEqual([])
  })

  it.each([
    ['gets no response', [invoked(1, get), healed, ended]],
    ['gets two responses', [invoked(1, word('x')), returned(1, ok), returned(1, ok)]],
    ['gets a response without a request', [returned(1, ok)]],
    [
      'gets the response of another client',
      [invoked(1, word('x')), invoked(2, word('y')), returned(2, ok, 1)],
    ],
    ['sends two requests at once', [invoked(1, get, 7), invoked(2, get, 7)]],
    ['reuses an operation number', [invoked(1, get), returned(1, ok), invoked(1, get)]],
    [
      'gets the result of a cas for a get',
      [invoked(1, get), returned(1, { type: 'ok', swapped: true })],
    ],
    ['gets a value for a put', [invoked(1, word('x')), returned(1, { type: 'ok', value: 'x' })]],
    ['gets no result for a cas', [invoked(1, cas), returned(1, ok)]],
  ])('a client is reported that %s', (_, run) => {
    expect(judge(operationsComplete, run)).toHaveLength(1)
  })
})

describe('exactly once: ok is applied once, failed never, unknown at most once', () => {
  const apply = (id: string, index: number, ...requests: Request[]) =>
    turn(id, { applied: [appliedRequests(index, ...requests)] })

  it('commands pass that are applied as often as their responses allow, on all servers', () => {
    const run = [
      invoked(1, word('x')),
      invoked(2, word('y')),
      invoked(3, word('z')),
      invoked(4, get),
      invoked(5, word('w')),
      apply('a', 1, word('x'), word('y')),
      returned(1, ok),
      apply('b', 1, word('x'), word('y')),
      returned(2, unknown),
      returned(3, unknown),
      returned(4, ok),
      returned(5, failed),
      ended,
    ]
    expect(judge(exactlyOnce, run)).toEqual([])
  })

  it.each([
    ['acknowledged and never applied', [returned(1, ok), ended]],
    [
      'acknowledged and applied twice',
      [apply('a', 1, word('x'), word('x')), returned(1, ok), ended],
    ],
    [
      'applied twice with an unknown outcome',
      [returned(1, unknown), apply('a', 1, word('x')), apply('b', 2, word('x'))],
    ],
    ['applied and then failed', [apply('a', 1, word('x')), returned(1, failed)]],
    ['failed and then applied', [returned(1, failed), apply('a', 1, word('x'))]],
    ['never proposed', [apply('a', 1, word('y'))]],
    ['proposed for another key', [apply('a', 1, { type: 'append', key: 'other', value: 'x' })]],
  ])('a command is reported that was %s', (_, run) => {
    expect(judge(exactlyOnce, [invoked(1, word('x')), ...run])).not.toEqual([])
  })

  it('a command that was proposed twice on purpose may be applied twice', () => {
    const run = [invoked(1, word('x')), invoked(2, word('x')), apply('a', 1, word('x'), word('x'))]
    expect(judge(exactlyOnce, [...run, returned(1, ok), returned(2, ok), ended])).toEqual([])
    expect(judge(exactlyOnce, [...run, apply('a', 3, word('x'))])).toHaveLength(1)
  })
})

describe('the history of the clients is linearizable, in the order of the observations', () => {
  const put: Request = { type: 'put', key: 'k', value: 'x' }
  const read = (value: string | undefined) => ({ type: 'ok', value }) as const

  it('a concurrent read may be stale, a later one is reported [bug 67]', () => {
    const run = [invoked(1, put), invoked(2, get), returned(1, ok), returned(2, read(undefined))]
    expect(judge(linearizableHistory, [...run, ended])).toEqual([])
    const late = [invoked(1, put), returned(1, ok), invoked(2, get), returned(2, read(undefined))]
    expect(judge(linearizableHistory, [...late, ended])).toEqual([
      expect.stringMatching(/violation on key k: no order explains .*"get"/),
    ])
  })

  it('an operation without a response may have taken effect', () => {
    const run = [invoked(1, put), invoked(2, get), returned(2, read('x')), ended]
    expect(judge(linearizableHistory, run)).toEqual([])
  })
})

describe('convergence: the cluster recovers when the faults have ended', () => {
  const lead = turn('a', {
    term: 2,
    role: leader,
    commitIndex: 1,
    applied: [applied(entryOf(1, '1'))],
  })
  const follow = (id: string, of: string | undefined, ...entries: string[]) =>
    turn(id, {
      term: 2,
      role: follower(of),
      applied: entries.map((text, i) => applied(entryOf(i + 1, text))),
    })
  const begin = [started('a'), started('b'), started('c')]

  it('a cluster passes if all running servers follow one leader with the same history', () => {
    const run = [...begin, lead, follow('b', 'a', '1'), stopped('c'), healed]
    const served = [invoked(1, get), returned(1, { type: 'ok', value: undefined }), ended]
    expect(judge(convergence, [...run, ...served])).toEqual([])
  })

  it.each([
    ['no server leads', [stopped('a'), follow('b', 'a', '1')], /0 servers lead/],
    ['no server runs', [stopped('a'), stopped('b')], /0 servers lead/],
    [
      'two servers lead',
      [turn('b', { role: leader, applied: [applied(entryOf(1, '1'))] })],
      /2 servers lead/,
    ],
    ['a server follows no leader', [follow('b', undefined, '1')], /b follows nobody/],
    [
      'a server has done nothing since its restart',
      [stopped('b'), started('b', 2)],
      /b follows nobody/,
    ],
    ['a server has applied fewer entries', [follow('b', 'a')], /b has applied 0/],
    ['a server has applied another entry', [follow('b', 'a', '1:x')], /different entries/],
    [
      'no operation succeeds',
      [follow('b', 'a', '1'), healed, invoked(1, get), returned(1, failed)],
      /no operation/,
    ],
    [
      'a committed entry is not applied',
      [turn('b', { role: follower('a'), commitIndex: 5, applied: [applied(entryOf(1, '1'))] })],
      /only 1 of 5/,
    ],
  ])('a cluster is reported in which %s', (_, run, said) => {
    const seen = [...begin, stopped('c'), lead, ...run, healed, ended]
    expect(judge(convergence, seen).join()).toMatch(said)
  })

  it('a run whose faults never ended does not have to converge', () => {
    expect(judge(convergence, [...begin, ended])).toEqual([])
  })
})
