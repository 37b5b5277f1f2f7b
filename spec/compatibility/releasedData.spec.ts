// The data of every release opens whole, as that release itself has read it, and takes further writes.
import { join } from 'node:path'
import { filter, firstValueFrom, tap } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { contentsOf, restore, seatsAfterWrites, writeShop } from '../../tools/freeze/shop.ts'
import type { Shop } from '../../tools/freeze/shop.ts'
import { keysAt, writeStore } from '../../tools/freeze/store.ts'
import * as today from '../../tools/rig/library.ts'
import { releasesFrom, type Release } from '../../tools/rig/released.ts'
import { Stores, typed } from '../docs/remedies/stores.ts'
import { newDirectory } from '../extensions/replica/support.ts'
import { frozen } from '../support/frozen.ts'

/** Each with the first release that has it. */
const SHOPS: readonly [Shop['state'], Shop['home'], Release][] = [
  ['reducer', 'file', '0.1'],
  ['sqlite', 'file', '0.2'],
  ['table', 'file', '0.4'],
  ['reducer', 'level', '0.2'],
  ['reducer', 'lmdb', '620b42d'],
  ['reducer', 'replica', '101af34'],
  ['table', 'sameHost', '0.5'],
]

const seatOf = (seat: string) => [seat, 'adä 😀', 1e12]

describe.each(
  SHOPS.flatMap(([state, home, first]) =>
    releasesFrom(first).map((release): Shop => ({ state, home, release })),
  ),
)('the $state that $release has stored with $home', (shop) => {
  const { release, state, home } = shop
  const frozenShop = () => frozen(release, `${state}-${home}`, (old) => writeShop(old, shop))

  async function expectWrites(directory: string, seats: readonly unknown[]): Promise<void> {
    expect(seats.slice(-2)).toEqual(['1A', '2B'].map(seatOf))
    const added = ['3C', '4D'].map(seatOf)
    expect(await seatsAfterWrites(today, shop, directory)).toEqual([...seats, ...added])
  }

  it('opens from its directory', async () => {
    const { directory, value } = await frozenShop()
    const data = join(directory, 'data')
    expect(asJson(await contentsOf(today, shop, data, value.request))).toEqual(value.contents)
    await expectWrites(data, value.contents.seats)
  })

  if (home === 'file' && releasesFrom('101af34').includes(release))
    it('returns from its backup', async () => {
      const { directory, value } = await frozenShop()
      const restored = await restore(today, directory)
      expect(asJson(await contentsOf(today, shop, restored))).toEqual(value.restored)
      await expectWrites(restored, value.restored!.seats)
    })
})

const asJson = (value: unknown): unknown => JSON.parse(JSON.stringify(value))

describe.each(releasesFrom('0.1'))('the store of %s', (release) => {
  async function expectKeys(stores: Stores, data: string, keys: readonly object[]): Promise<void> {
    await stores.start('a', `${stores.members('a')} --data ${data}`)
    expect([keys.length, await keysAt(stores.url('a'))]).toEqual([9, keys])
    await stores.write('a')
    await stores.start('a')
    expect(await keysAt(stores.url('a'))).toMatchObject([...keys, { key: 'x' }])
  }

  it('opens from its directory', async () => {
    const { directory, value } = await frozen(release, 'store', writeStore)
    await expectKeys(await Stores.open(), join(directory, 'a'), value)
  })

  if (release !== '0.1')
    it('returns from its backup', async () => {
      const { directory, value } = await frozen(release, 'store', writeStore)
      const data = join(directory, 'restored')
      await typed(`restore ${join(directory, 'backup')} --data ${data} --id a`)
      await expectKeys(await Stores.open(), data, value)
    })
})

describe.each(releasesFrom('0.9'))('the archive of %s', (release) => {
  const machine = {
    initial: [] as readonly string[],
    apply(seats: readonly string[], seat: string) {
      if (seats.includes(seat)) throw new Error('taken')
      return [[...seats, seat], seats.length] as const
    },
    query: (seats: readonly string[], _: null) => seats,
  }

  /** Has a backup, and a log behind it. Its value has the state at each index of a command. */
  const frozenArchive = () =>
    frozen(release, 'archive', async ({ library, directory }) => {
      const node = library.raft({
        id: 'a',
        machine,
        storage: library.file(newDirectory()),
        log: false,
      })
      node.connect()
      await node.apply('1A')
      const target = library.folder(directory)
      const indexes: number[] = []
      let isBooking = false
      const book = async () => {
        isBooking = true
        for (const seat of ['2B', '2B', '3C'])
          await node.promises.propose(seat).then(({ index }) => indexes.push(index), String)
      }
      await firstValueFrom(
        library.archive(node, target).pipe(
          tap(() => isBooking || void book()),
          filter(({ kind, index }) => kind === 'log' && index >= (indexes[1] ?? Infinity)),
        ),
      )
      await node.stop()
      const states = []
      for (const index of indexes) {
        const past = await library.openArchive(target, { machine, index })
        states.push({ index, seats: await past.read(null) })
        await past.close()
      }
      return states
    })

  it('gives each past state, and the last one becomes a server', async () => {
    const { directory, value } = await frozenArchive()
    expect(value.map(({ seats }) => seats.join())).toEqual(['1A,2B', '1A,2B,3C'])
    for (const { index, seats } of value) {
      const past = await today.openArchive(today.folder(directory), { machine, index })
      const [read, log] = [await past.read(null), newDirectory()]
      await today.restoreCluster(today.file(log), { backup: past.backup(), id: 'a' })
      await past.close()
      const node = today.raft({ id: 'a', machine, storage: today.file(log), log: false })
      node.connect()
      const count = await node.apply('4D').finally(() => node.stop())
      expect([read, count]).toEqual([seats, seats.length])
    }
  })
})
