import { noop } from 'rxjs'
import { expect, it } from 'vitest'
import { combine, partsOf, type ConsumeOptions } from '../../../node/main.ts'
import { account, bank, brief, collect } from './support.ts'

const mailer = ({ servers }: ReturnType<typeof bank>, options: ConsumeOptions) =>
  collect(
    servers.watch('a', (node) => node.consume('mailer', noop, options)),
    brief,
  )

it.each<[ConsumeOptions, number[]]>([
  [{ after: 0 }, [1, 2, 3]],
  [{ after: 0, results: true }, [1, 2, 3]],
  [{ after: 'now' }, [3]],
])('a new consumer with %o handles %o of a history', (options, handled) => {
  const world = bank({ ids: ['a'] })
  world.write([1, 2])
  const sent = mailer(world, options)
  world.pass()
  world.write([3])
  world.restart('a')
  world.pass()
  expect(sent).toEqual(handled)
})

it.each([0, 'now'] as const)('a consumer that has run goes on where it was, with %j', (after) => {
  const world = bank({ ids: ['a'] })
  const first = world.a.consume('mailer', noop, { after: 0 }).subscribe()
  world.write([1])
  first.unsubscribe()
  world.write([2])
  world.restart('a')
  const sent = mailer(world, { after })
  world.pass()
  expect(sent).toEqual([2])
})

it.each([undefined, {}, { results: true }, { after: undefined }])(
  'a consumer with the options %j is told to say where it begins, also that of a part',
  (options) => {
    const machine = combine({ old: account, added: account }, { main: 'old' })
    const { a } = bank({ machine: machine as never })
    for (const source of [a, partsOf(a as never, machine).added])
      expect(() => source.consume('mailer', noop, options as never)).toThrow(
        /^after is undefined.*`{ after: 'now' }`.*`{ after: 0 }`/,
      )
  },
)
