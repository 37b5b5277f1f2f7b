import { describe, expect, test } from 'vitest'
import { linearizable } from '../../../tools/simulator/checkers/linearizability/linearizability.ts'
import { effectUnits } from '../../../tools/nemesis/faults/index.ts'
import { packets } from '../../../tools/nemesis/firewall.ts'
import { History } from '../../../tools/nemesis/history.ts'
import { kinds } from '../../../tools/nemesis/kinds.ts'
import { Leaders } from '../../../tools/nemesis/leaders.ts'
import { Memberships } from '../../../tools/nemesis/memberships.ts'
import { without } from '../../../tools/nemesis/capabilities.ts'
import { line, report } from '../../../tools/nemesis/report.ts'
import { count, emptyTally, sum } from '../../../tools/nemesis/tally.ts'
import { exitCodes, verdictOf, worst, type Evidence } from '../../../tools/nemesis/verdict.ts'

const clean: Evidence = {
  problems: [],
  doubts: [],
  operations: 20,
  acknowledged: 12,
  replayed: 1,
  bounded: 4,
  expired: 5,
  balanced: 7,
  witnesses: 1,
  leaderChanges: 3,
  memberChanges: 2,
}

describe('the verdict', () => {
  test.each([
    ['clean', {}],
    ['wrong', { problems: ['a lost a write'] }],
    ['wrong', { problems: ['a lost a write'], leaderChanges: 0 }],
    ['not tested', { leaderChanges: 0 }],
    ['not tested', { acknowledged: 0 }],
    ['not tested', { doubts: ['too wide'] }],
  ] as const)('the verdict is "%s" for %j', (verdict, found) =>
    expect(verdictOf({ ...clean, ...found })).toBe(verdict),
  )

  test('the verdict on several runs is the worst one', () => {
    expect(worst(['clean', 'clean'])).toBe('clean')
    expect(worst(['clean', 'not tested'])).toBe('not tested')
    expect(worst(['not tested', 'wrong', 'clean'])).toBe('wrong')
    expect(worst([])).toBe('not tested')
  })

  test('each verdict has an exit code', () => {
    expect(exitCodes).toEqual({ clean: 0, wrong: 1, 'not tested': 2 })
  })
})

describe('the history', () => {
  const put = (value: string) => ({ type: 'put', key: 'k', value }) as const
  const get = { type: 'get', key: 'k' } as const

  test('a stale read makes the history wrong', async () => {
    const history = new History()
    await history.record(1, put('x'), () => answered({ type: 'ok' }, 2))
    await history.record(1, put('y'), () => answered({ type: 'ok' }, 3))
    expect(linearizable(history.operations).type).toBe('linearizable')
    await history.record(2, get, () => answered({ type: 'ok', value: 'x' }))
    expect(linearizable(history.operations)).toMatchObject({ type: 'violation', key: 'k' })
  })

  test('a write with an unknown outcome may take effect later, or never', async () => {
    const history = new History()
    await history.record(1, put('x'), () => answered({ type: 'unknown' }))
    await history.record(2, get, () => answered({ type: 'ok', value: undefined }))
    await history.record(2, get, () => answered({ type: 'ok', value: 'x' }))
    expect(linearizable(history.operations).type).toBe('linearizable')
    expect(history.operations[0]!.returned).toBeUndefined()
    expect(history.acknowledged).toBe(2)
  })

  test('the history keeps the known outcome of each write', async () => {
    const history = new History()
    await history.record(1, put('x'), () => answered({ type: 'ok' }, 2))
    await history.record(1, put('y'), () => answered({ type: 'failed' }))
    await history.record(1, put('z'), () => answered({ type: 'unknown' }))
    await history.record(1, get, () => answered({ type: 'ok', value: 'x' }))
    expect(history.writes.map(({ outcome }) => outcome)).toEqual([2, 'none', 'unknown'])
  })
})

const answered = <T>(response: T, index?: number) =>
  Promise.resolve(index === undefined ? { response } : { response, index })

describe('the leaders of the terms', () => {
  const status = (id: string, role: string, term: number) => ({
    id,
    role,
    term,
    commitIndex: 0,
    appliedIndex: 0,
    clock: 0,
  })
  const observed = (...statuses: ReturnType<typeof status>[]): Leaders => {
    const leaders = new Leaders()
    for (const item of statuses) leaders.observe(item)
    return leaders
  }

  test('a leader in a later term counts as a change', () => {
    const once = observed(status('a', 'leader', 1), status('a', 'leader', 1))
    expect([once.current, once.changes]).toEqual(['a', 0])
    const twice = observed(status('a', 'leader', 1), status('b', 'leader', 3))
    expect([twice.current, twice.changes, twice.problems]).toEqual(['b', 1, []])
  })

  test('two leaders in one term are a problem', () => {
    const { problems } = observed(status('a', 'leader', 2), status('b', 'leader', 2))
    expect(problems).toEqual(['a and b both lead in term 2'])
  })

  test('a server that forgets a term in which it led is a problem', () => {
    const { problems } = observed(
      status('a', 'leader', 2),
      status('a', 'follower', 0),
      status('a', 'follower', 1),
    )
    expect(problems).toEqual(['a went back to term 1: it had led in term 2'])
  })

  test('a server may forget a term in which it followed, because its disk may lack it', () => {
    expect(observed(status('a', 'follower', 3), status('a', 'follower', 2)).problems).toEqual([])
  })
})

describe('the members of the cluster', () => {
  const members = (index: number, ids: string, committed = true) => ({
    index,
    committed,
    members: [...ids].map((id) => ({ id, role: 'voter' })),
  })
  const observed = (
    ...all: readonly (readonly [string, ReturnType<typeof members>])[]
  ): Memberships => {
    const memberships = new Memberships()
    for (const [by, item] of all) memberships.observe(by, item)
    return memberships
  }

  test('the newest committed configuration counts', () => {
    const { newest, count, problems } = observed(
      ['a', members(0, 'abc')],
      ['d', members(0, '')],
      ['a', members(7, 'abcd')],
      ['b', members(0, 'abc')],
      ['a', members(9, 'bcd', false)],
    )
    expect([newest.index, count, problems]).toEqual([7, 2, []])
  })

  test('two servers with different members at one index are a problem', () => {
    const { problems } = observed(['a', members(7, 'abcd')], ['b', members(7, 'abce')])
    expect(problems).toEqual([
      'a has the members a:voter b:voter c:voter d:voter at 7, b has a:voter b:voter c:voter e:voter',
    ])
  })

  test('a removed server that is a member again is a problem', () => {
    const twice = observed(
      ['a', members(0, 'abc')],
      ['a', members(7, 'ab')],
      ['a', members(9, 'abc')],
    )
    expect(twice.problems).toEqual(['c is a member again at 9: it was removed at 7'])
    expect(['a', 'c', 'd'].map((id) => twice.roleOf(id))).toEqual(['voter', 'removed', undefined])
  })
})

describe('the report', () => {
  const tally = count(count(emptyTally(['kill', 'cut']), 'kill', 1), 'cut', 0)

  test('the last line counts the faults that had an effect', () => {
    const all = sum(tally, count(emptyTally(['kill']), 'kill', 2))
    expect(JSON.parse(line('clean', [clean, clean], all))).toEqual({
      verdict: 'clean',
      operations: 40,
      acknowledged: 24,
      replayed: 2,
      bounded: 8,
      expired: 10,
      witnesses: 2,
      leaderChanges: 6,
      memberChanges: 4,
      faults: { kill: 2, cut: 0 },
    })
    expect(line('clean', [clean], all)).not.toContain('\n')
  })

  test('the report shows problems, and how many faults had an effect', () => {
    const text = report('3 servers', 'wrong', { ...clean, problems: ['a lost it'] }, tally)
    expect(text).toContain('3 servers: wrong')
    expect(text).toContain('WRONG: a lost it')
    expect(text).toMatch(/cut +0 of +1 had an effect: +0 dropped packets/)
  })

  test('every kind of fault has a unit for its effects', () => {
    expect(Object.keys(effectUnits)).toEqual([...kinds])
  })

  test('the number of dropped packets comes from the list of an iptables chain', () => {
    const list = [
      'Chain nemesis-0 (1 references)',
      '    pkts      bytes target     prot opt in     out     source               destination',
      '      17     1020 DROP       all  --  *      *       198.18.0.11          0.0.0.0/0',
      '       3      180 DROP       all  --  *      *       198.18.0.12          0.0.0.0/0',
    ]
    expect(packets(list.join('\n'))).toBe(20)
  })
})

describe('missing capabilities', () => {
  const everything = {
    namespaces: undefined,
    statistic: undefined,
    mounts: undefined,
    faketime: undefined,
    shim: undefined,
  }

  test('all faults remain if nothing is missing', () => {
    expect(without(everything)).toEqual({ kinds, missing: [] })
  })

  test('faults without their capability are left out and listed', () => {
    const { kinds: left, missing } = without({ ...everything, namespaces: 'not permitted' })
    expect(kinds.filter((kind) => !left.includes(kind))).toEqual(['cut', 'oneWayCut', 'loss'])
    expect(missing).toEqual(['no cut, oneWayCut, loss: no namespaces (not permitted)'])
    const neither = { ...everything, namespaces: 'not permitted', statistic: 'not permitted' }
    expect(without(neither).missing).toEqual(missing)
  })
})
