import { noop } from 'rxjs'
import { expect, it } from 'vitest'
import { combine, partsOf, type ConsumeOptions } from '../../../node/main.ts'
import { account, bank, brief, collect } from './support.ts'

type World = ReturnType<typeof bank>

const warnings = ({ notices }: World) =>
  notices.flatMap(({ code, message }) => (code === 'consumer-history' ? message : []))

const mailer = ({ servers }: World, options: ConsumeOptions = {}) =>
  collect(
    servers.watch('a', (node) => node.consume('mailer', noop, options)),
    brief,
  )

it.each<[ConsumeOptions, number[], number]>([
  [{}, [1, 2, 3], 1],
  [{ results: true }, [1, 2, 3], 1],
  [{ after: 0 }, [1, 2, 3], 0],
  [{ after: 'now' }, [3], 0],
])(
  'a new consumer with %o handles %o of a history, with %i warnings',
  (options, handled, count) => {
    const world = bank({ ids: ['a'] })
    world.write([1, 2])
    const sent = mailer(world, options)
    world.pass()
    world.write([3])
    world.restart('a')
    world.pass()
    expect([sent, warnings(world).length]).toEqual([handled, count])
  },
)

it('a consumer that a deploy adds warns, though it subscribes before the replay', () => {
  const world = bank({ ids: ['a'] })
  world.write([1, 2])
  world.restart('a')
  mailer(world)
  world.pass()
  expect(warnings(world)).toEqual([expect.stringMatching(/"mailer".*'now'.*{ after: 0 }/)])
})

it('a consumer of the first day never warns, also with a backlog after a restart', () => {
  const world = bank({ ids: ['a'] })
  const first = world.a.consume('mailer', noop).subscribe()
  world.write([1])
  first.unsubscribe()
  world.write([2])
  world.restart('a')
  const sent = mailer(world)
  world.pass()
  expect([sent, warnings(world)]).toEqual([[2], []])
})

it('the consumer of a part warns only of the history of that part', () => {
  const machine = combine({ old: account, added: account }, { main: 'old' })
  const world = bank({ machine: machine as never })
  world.write([1])
  const parts = partsOf(world.a as never, machine)
  for (const name of ['old', 'added'] as const) collect(parts[name].consume(name, noop))
  void parts.added.apply(1)
  world.pass()
  expect(warnings(world)).toEqual([expect.stringContaining('"old"')])
})
