import { last } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { ConfigError, raft } from 'rxraft'
import { cluster, productionCluster } from 'rxraft/testing'
import { describe, expect, it, onTestFinished } from 'vitest'
import { resolveSettings } from '../../../lib/options/settings.ts'
import { levelWithoutSeal, uses } from '../../../lib/protocol/additions/behaviours.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'

const machine = { initial: 0, apply: (sum: number, by: number) => [sum + by, sum + by] as const }
const { clock: scheduler } = new VirtualCluster()

const ONE_OF_EACH = [
  'earlyCommits',
  'startCheck',
  'partVersionMarks',
  'levelInStatus',
  'unreadyLeadersTransfer',
] as const

it.each([
  ['production', {}, 5, Infinity],
  ['a scheduler', { scheduler }, 0, 0],
  ['shortcuts', { scheduler, shortcuts: true }, 2, 0],
  ['0.7', { scheduler, behavesLike: '0.7' }, 3, 6],
  ['0.8', { scheduler, behavesLike: '0.8' }, 4, Infinity],
  ['0.9', { scheduler, behavesLike: '0.9' }, 5, Infinity],
] as const)(
  'a node with the options of %s has its behaviours and no later ones',
  (_, options, count, level) => {
    const { protocol } = resolveSettings({ id: 'a', machine, ...options })
    expect(ONE_OF_EACH.filter((it) => uses(protocol, it))).toEqual(ONE_OF_EACH.slice(0, count))
    expect(levelWithoutSeal(protocol)).toBe(level)
  },
)

it.each([0.8, '0.8.0', '0.6', '9.9', 'latest', 'toString', null, true])(
  'a cluster refuses behavesLike: %j, and names the releases',
  (value) => {
    const create = () => cluster(3, { behavesLike: value as never })
    expect(create).toThrow(ConfigError)
    expect(create).toThrow(/behavesLike.*one of the strings '0.7', '0.8'/)
  },
)

it('a node in production refuses to behave like an old release', () => {
  expect(() => raft({ id: 'a', machine, behavesLike: '0.7' })).toThrow('without a `scheduler`')
})

describe.each(Object.entries({ cluster, productionCluster }))('in %s', (_, create) => {
  it.each([
    ['names no leader with behavesLike', { behavesLike: '0.8' }, undefined],
    ['keeps its last leader without it', {}, 'a'],
  ] as const)('a server that has stopped gracefully %s', async (_, options, leader) => {
    const { clock, pass, settle } = new VirtualCluster()
    const timing = { scheduler: clock, turnScheduler: clock, priorities: { a: 9 } }
    const servers = create(3, { machine, ...timing, ...options })
    const running = servers.connect()
    onTestFinished(() => running.unsubscribe())
    const known = new Map<string, string | undefined>()
    const lastStates: number[] = []
    for (const id of 'bc') servers.leader$(id).subscribe((it) => known.set(id, it))
    servers.watch('c', (node) => node.state$.pipe(last())).subscribe((it) => lastStates.push(it))
    pass(5_000)
    await settle(servers.node('c').stop())
    expect([known.get('c'), lastStates]).toEqual([leader, [0]])
    running.unsubscribe()
    expect(known.get('b')).toBe('a')
  })

  it('a watched stream of a leader completes at its graceful stop', () => {
    const seen: unknown[] = []
    new TestScheduler(() => undefined).run(({ hot }) => {
      const servers = create(3, { machine, behavesLike: '0.8' })
      servers.watch('a', (node) => node.state$.pipe(last())).subscribe((it) => seen.push(it))
      servers.leader$('a').subscribe((it) => seen.push(it))
      hot('30ms x').subscribe(() => void servers.node('a').stop())
      servers.connect(hot('200ms |'))
    })
    expect(seen).toContain('a')
    expect(seen).toContain(0)
    expect(seen.filter((it) => it !== 0).at(-1)).toBeUndefined()
  })
})
