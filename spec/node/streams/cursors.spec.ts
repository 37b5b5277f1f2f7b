import { combine, partsOf, type FollowEvent } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { expect, it } from 'vitest'
import { libraryOf } from '../../../tools/rig/released.ts'
import { inVirtualTime } from '../../support/oldClusters.ts'
import { account, bank, brief, collect } from './support.ts'

const OLD = await libraryOf()

type Event = FollowEvent<unknown, unknown>

/** A cluster with the commands 1 to 4, and the event of the second. */
function withHistory(options?: Parameters<typeof bank>[0]) {
  const world = bank(options)
  const events = collect(world.a.follow()) as Event[]
  world.write([1, 2, 3, 4])
  return { ...world, saved: events[2]! }
}

it('a cursor continues on every server of its cluster, also after a restart', () => {
  const { servers, saved, restart, pass } = withHistory()
  for (const id of servers.ids) restart(id)
  pass(1000)
  for (const id of servers.ids)
    expect(collect(servers.node(id).follow({ after: saved.cursor }), brief)).toEqual([3, 4])
})

it('the events of a part have cursors too', () => {
  const machine = combine({ account }, { main: 'account' })
  const { a, write } = bank({ machine: machine as never })
  const part = partsOf(a as never, machine).account
  const events = collect(part.follow()) as Event[]
  write([1, 2])
  expect(collect(part.follow({ after: events[1]!.cursor }), brief)).toEqual([2])
})

it('a cursor fails in another cluster that has the same indexes, and a plain index resets', () => {
  const { saved } = withHistory()
  const { a, notices } = withHistory({ random: (id) => () => 0.1 + 'abc'.indexOf(id) / 4 })
  expect(collect(a.follow({ after: saved.cursor }), brief)).toEqual([
    expect.objectContaining({
      code: 'config',
      message: expect.stringContaining('delete the saved cursor') as string,
    }),
  ])
  for (const after of [saved.index, String(saved.index)])
    expect(collect(a.follow({ after }), brief)).toEqual(['=10'])
  expect(notices.map(({ code }) => code)).toContain('index-as-cursor')
})

it('an index that a program saved with 0.9 continues in the upgraded cluster', () => {
  const { servers, restart, pass, write } = bank({ ids: ['a'] })
  servers.releases.set('a', inVirtualTime(OLD))
  const old = servers.restart('a', { machine: account, storage: memory() })
  pass()
  const events = collect(old.follow()) as Event[]
  write([1, 2, 3])
  servers.releases.clear()
  restart('a')
  pass(3000)
  const upgraded = servers.node('a')
  expect(collect(upgraded.status$, ({ seal }) => seal)).toEqual([undefined])
  expect(collect(upgraded.follow({ after: events[1]!.index }), brief)).toEqual([2, 3])
})

it.each([-1, 1.5, '', 'now', 'abc:5', {}, 2 ** 53])('refuses the cursor %j', (after) => {
  expect(() => bank({ ids: ['a'] }).a.follow({ after: after as never })).toThrow(
    'the `cursor` of an event',
  )
})
