import { firstValueFrom, noop } from 'rxjs'
import { combine, partsOf, raft, type Combined } from 'rxraft'
import { coordinate, coordination } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { memory } from 'rxraft/storage/memory'
import { expect, it, onTestFinished } from 'vitest'
import { temporaryPath } from '../../adapters/machine/support.ts'

const app = { initial: 0, apply: (orders: number, _: string) => [orders + 1, null] as const }
const shop = () => sqlite(temporaryPath(), { apply: (_, __: string) => null })
const OF_COORDINATION = ['coordination', expect.anything()]

it.each([
  [
    'added later',
    () => combine({ app, ...coordination }, { main: 'app', since: { coordination: 1 } }),
    'order',
  ],
  ['in a database', () => combine({ app: shop(), ...coordination }, { main: 'app' }), 'order'],
  ['in its types', () => combine({ app, ...coordination }, { main: 'app' }), OF_COORDINATION],
])(
  "the first command that a node's consumer gets, with coordination %s",
  async (_, create, first) => {
    const machine = create() as Combined<{ app: typeof app } & typeof coordination, 'app'>
    const node = raft({ id: 'a', machine, storage: memory(), log: false })
    node.connect()
    onTestFinished(() => node.stop())
    await coordinate(node).queue('reports').add('monthly')
    await node.apply('order')
    expect((await firstValueFrom(node.consume('mailer', noop, { after: 0 }))).command).toEqual(
      first,
    )
    const asked$ = partsOf(node, machine).coordination.consume('auditor', noop, { after: 0 })
    expect(['coordination', (await firstValueFrom(asked$)).command]).toEqual(OF_COORDINATION)
  },
)
