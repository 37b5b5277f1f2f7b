import { Diverged } from 'rxraft'
import { expect, it } from 'vitest'
import { delayed } from '../../../tools/simulator/durable/databaseFaults.ts'
import { SimulatedDatabase } from '../../../tools/simulator/durable/simulatedDatabase.ts'
import { losesLastFingerprint } from '../machines/durable/losesLastFingerprint.ts'
import { repaired, Servers, type Sum } from './servers.ts'

const set = (value: string) => ({ type: 'append', key: 'k', value }) as never

it('a query that is under way when its server finds a difference gives no answer', () => {
  const servers = new Servers(repaired, { fingerprintEntries: 4 })
  const held: (() => void)[] = []
  const [a, b, c] = [...'abc'].map(() => new SimulatedDatabase(true).machine())
  const faulty = {
    ...c!,
    fingerprint: () => 'another',
    query: () =>
      delayed(
        () => 'wrong',
        (run) => held.push(run),
      ),
  }
  for (const id of 'abc') servers.stop(id)
  for (const [id, machine] of Object.entries({ a, b, c: faulty }))
    servers.start(machine as unknown as Sum, id)
  const seen: unknown[] = []
  const keep = (value: unknown) => seen.push(value)
  const node = servers.nodes['c']!
  node.query(null, { consistency: 'stale', timeout: 60_000 }).subscribe({ next: keep, error: keep })
  node.liveQuery(null).subscribe(keep)
  for (const value of 'wxyz') servers.apply(set(value))
  expect(held).toHaveLength(2)
  expect(servers.status('c').difference).toBeDefined()

  for (const run of held) run()
  expect(seen).toEqual([expect.any(Diverged)])
})

it('a quiet server compares an earlier fingerprint if a restart has cost it the latest', () => {
  const servers = new Servers(repaired, { fingerprintEntries: 4 })
  const [a, b, c] = [...'abc'].map(() => new SimulatedDatabase(true).machine())
  let isFaulty = true
  const mended = { ...c!, fingerprint: () => (isFaulty ? 'another' : c!.fingerprint!()) }
  for (const id of 'abc') servers.stop(id)
  for (const [id, machine] of Object.entries({
    a,
    b,
    c: { ...mended, ...losesLastFingerprint(mended) },
  }))
    servers.start(machine as unknown as Sum, id)
  for (const value of 'wxyz') servers.apply(set(value))
  expect(servers.status('c').difference).toBeDefined()

  isFaulty = false
  const count = 8 - (servers.status('c').appliedIndex % 4)
  for (let i = 0; i < count; i++) servers.finish(servers.nodes['a']!.propose(set('v')), 3)
  expect(servers.status('c').difference).toBeDefined()
  servers.start(mended as unknown as Sum, 'c')
  expect(servers.status('c').difference).toBeUndefined()
})

it.for([...'bc'])(
  'after a restart %s breaks a tie, although it has lost its last fingerprint',
  (id) => {
    const servers = new Servers(repaired, { fingerprintEntries: 4 })
    const [a, b, c] = [...'abc'].map(() => new SimulatedDatabase(true).machine())
    // The wrong server starts last, because beside only one other it would be a true tie.
    const machines = { b: b!, c: c!, a: { ...a!, fingerprint: () => 'another' } }
    const startAll = (wrap: (machine: typeof b & {}, of: string) => object) => {
      for (const it of 'abc') servers.stop(it)
      for (const [of, machine] of Object.entries(machines))
        servers.start(wrap(machine, of) as unknown as Sum, of)
    }
    startAll((machine, of) => ({ ...machine, ...(of === id && losesLastFingerprint(machine)) }))
    for (const value of 'stuvwxyz') servers.apply(set(value), 'b')
    while (servers.status('b').appliedIndex % 4 !== 0) servers.apply(set('v'), 'b')

    servers.notices.length = 0
    startAll((machine) => machine)
    servers.advance(5_000)
    expect([...'abc'].filter((it) => servers.status(it).difference)).toEqual(['a'])
    expect(servers.notices.filter((it) => /^[bc] diverged/.test(it))).toEqual([])
  },
)

it.each([
  ['agrees', undefined, ['c']],
  ['has no fingerprint', { fingerprint: undefined }, ['a', 'c']],
  ['has a third state', { fingerprint: () => 'a third' }, ['a', 'c']],
])(
  'a check decides a tie, and is not repeated for ever, if the third voter %s',
  (_, own, differing) => {
    const servers = new Servers(repaired, { fingerprintEntries: 16 })
    const [a, b, c] = [...'abc'].map(() => new SimulatedDatabase(true).machine())
    // A start holds the transaction of a machine with these fields, and so takes no fingerprint.
    const held = { changes: () => 0, commitDelay: 20 }
    const start = (id: string, machine: object) =>
      servers.start({ ...machine, ...held } as unknown as Sum, id)
    for (const id of 'abc') servers.stop(id)
    start('a', a!)
    start('c', { ...c!, fingerprint: () => 'another' })
    while (servers.status('a').appliedIndex < 16) servers.apply(set('v'))
    expect([...'ac'].filter((id) => servers.status(id).difference)).toEqual(['a', 'c'])

    start('b', { ...b!, ...own })
    servers.advance(10_000)
    expect([...'abc'].filter((id) => servers.status(id).difference)).toEqual(differing)
    expect(servers.status('a').appliedIndex).toBeLessThanOrEqual(20)
  },
)
