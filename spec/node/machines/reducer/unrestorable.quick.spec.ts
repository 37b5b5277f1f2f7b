import { runInNewContext } from 'node:vm'
import { firstValueFrom } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import { combine, raft, type Machine, type Notice } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { findUnrestorable } from '../../../../node/machines/reducer/unrestorable.ts'

class Cart {
  constructor(readonly items: readonly string[] = []) {}

  add(item: string): Cart {
    return new Cart([...this.items, item])
  }
}

const carts: Machine<Cart, string, string> = {
  initial: new Cart(),
  apply: (cart, item) => [cart.add(item), cart.add(item).items.join()],
}

function start(machine: typeof carts, storage = memory()) {
  const notices: Notice[] = []
  const log = (notice: Notice) => notice.code === 'unrestorable-state' && notices.push(notice)
  const node = raft({ id: 'a', machine, storage, log, snapshotEntries: 2, snapshotTailBytes: 0 })
  node.connect()
  onTestFinished(() => node.stop())
  return { node, notices, storage }
}

it('a state of a class keeps its log over restarts, until the machine can restore it', async () => {
  const { node, notices, storage } = start(carts)
  await node.ready()
  expect(notices[0]?.message).toMatch(/^state is an object of the class Cart.*`restore`/)
  for (const item of 'abc') await node.apply(item)
  await expect(firstValueFrom(node.snapshot())).rejects.toMatchObject({ path: 'state' })
  await node.stop()

  const restore = (_: Cart, piece: unknown) => new Cart((piece as Cart).items)
  const mended = start({ ...carts, restore }, storage)
  expect(await mended.node.apply('d')).toBe('a,b,c,d')
  expect(await firstValueFrom(mended.node.snapshot())).toBeGreaterThan(4)
  expect(mended.notices).toEqual([])
})

it.each([
  ['state.shops.get("north")[1]', { shops: new Map([['north', [0, new Cart()]]]) }],
  ['state["a b"][0]', { 'a b': new Set([new URL('http://localhost')]) }],
  ['state.keys()[0]', new Map([[new (class extends Cart {})(), 1]])],
  ['state.due', { due: (function* () {})() }],
  ['state.format', { count: 0, format: String }],
  ['state.doors[0]', { doors: [Symbol('open')] }],
  ['state.doors[Symbol(open)]', { doors: { [Symbol('open')]: 1 } }],
  ['state', new (class Map extends Cart {})()],
])('the check names the path %s', (path, state) => {
  expect(findUnrestorable({}, state)?.path).toBe(path)
})

it('the check looks at each part of a combined machine', () => {
  const machine = combine({ own: { ...carts, restore: () => new Cart() }, carts })
  expect(findUnrestorable(machine, machine.initial)?.path).toBe('state.carts')
})

it('the check accepts built-in values of any realm, cycles, and classes of data alone', () => {
  const values = '[{}, new Map(), new Set(), new Date(), /a/, new TypeError(), new Uint8Array()]'
  const state: unknown[] = [
    runInNewContext(values),
    Object.create(null),
    Object.defineProperty({}, Symbol('mark'), { value: true }),
    new (class {
      x = 1
    })(),
  ]
  state.push(state, new (class extends Error {})())
  expect(findUnrestorable({}, state)).toBeUndefined()
})
