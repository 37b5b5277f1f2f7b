import type { DiskRequest, Save } from '../../../../lib/protocol/storage.ts'
import type { Position } from '../../../../lib/protocol/types.ts'
import type { Storage } from '../../../../lib/types/adapterTypes.ts'
import { chunksOf, mark, someBytes, write } from './chunks.ts'
import { areConsecutive, batch, entriesOf, reopen, run, save, type Run } from './run.ts'
import type { MakeStorage } from './makeStorage.ts'
import { assertAtMost, assertEqual, assertFields, assertInvariantError } from '../assertions.ts'
import { forSeeds, type Law } from '../law.ts'

/** The contract of a storage for compacted logs (§7). */
export function compactionLaws(it: Law, make: MakeStorage): void {
  resetLaws(it, make)
  refusalLaws(it, make)
  compactLaws(it, make)
  modelLaws(it, make)
}

const appends = (count: number, term = 1): Save[] =>
  Array.from({ length: count }, (_, i) => save(i + 1, term, 'a', batch(i + 1, term, [`e${i + 1}`])))

const resetting = (save: Save, reset: Position): Save => ({ ...save, reset })

async function saveOne(node: Run, save: Save): Promise<void> {
  const count = node.saved.length
  node.save$.next(save)
  await node.acknowledged(count + 1)
}

/** Writes saves and snapshots, one after the other. */
async function doAll(make: MakeStorage, requests: readonly (Save | Position)[]) {
  const storage = await make()
  const node = run(storage)
  await node.restored()
  for (const item of requests) {
    if ('type' in item) {
      await saveOne(node, item)
    } else {
      await write(node, chunksOf(mark(item.index, item.term), someBytes(100, item.index)))
    }
  }
  return { storage, node }
}

function resetLaws(it: Law, make: MakeStorage): void {
  it('goes on after a snapshot that replaces the log [bug 12] [bug 27]', async () => {
    const { storage, node } = await doAll(make, [
      ...appends(5),
      { index: 20, term: 3 },
      resetting(save(6, 3, 'b'), { index: 20, term: 3 }),
      save(7, 3, 'b', batch(21, 3, ['x', 'y'])),
    ])
    node.stop()
    const { term, vote, snapshot, batches } = await reopen(storage)
    assertEqual([term, vote, snapshot], [3, 'b', mark(20, 3)])
    assertEqual(entriesOf(batches), ['21@3 command x', '22@3 command y'])
  })

  it('replaces a longer log that conflicts with a snapshot, and appends entries of the same save', async () => {
    const { storage, node } = await doAll(make, [
      ...appends(30),
      { index: 20, term: 2 },
      resetting(save(31, 3, undefined, batch(21, 2, ['x'])), { index: 20, term: 2 }),
    ])
    node.stop()
    assertEqual(entriesOf((await reopen(storage)).batches), ['21@2 command x'])
  })

  it('loads an empty log after a snapshot that covers everything', async () => {
    const reset = { index: 20, term: 2 }
    const { storage, node } = await doAll(make, [
      ...appends(3),
      reset,
      resetting(save(4, 2, undefined), reset),
    ])
    node.stop()
    assertFields(await reopen(storage), { term: 2, batches: [], snapshot: mark(20, 2) })
    const again = run(storage)
    again.save$.next(save(1, 2, 'c', batch(21, 2, ['x'])))
    await again.acknowledged(1)
    again.stop()
    assertEqual(entriesOf((await reopen(storage)).batches), ['21@2 command x'])
  })

  it('accepts a repeated reset after a restart, and needs none if only the snapshot is there', async () => {
    const reset = { index: 20, term: 2 }
    const { storage, node } = await doAll(make, [...appends(3), reset])
    node.stop()
    // Simulates a crash between the snapshot and the save: the disk has both.
    const both = await reopen(storage)
    assertEqual([both.snapshot, both.batches.length], [mark(20, 2), 3])
    for (const sequence of [1, 1]) {
      const again = run(storage)
      again.save$.next(resetting(save(sequence, 2, undefined), reset))
      await again.acknowledged(1)
      again.stop()
    }
    assertEqual((await reopen(storage)).batches, [])
  })

  it('handles a burst of saves and resets in order', async () => {
    const { storage, node } = await doAll(make, [{ index: 20, term: 2 }])
    const saves = [
      save(1, 2, 'a', batch(1, 1, ['old'])),
      resetting(save(2, 2, 'a', batch(11, 2, ['x'])), { index: 10, term: 2 }),
      save(3, 2, 'a', batch(12, 2, ['y'])),
      resetting(save(4, 2, 'a', batch(21, 2, ['z'])), { index: 20, term: 2 }),
      save(5, 2, 'a', batch(22, 2, ['zz'])),
    ]
    for (const save of saves) node.save$.next(save)
    await node.acknowledged(5)
    node.stop()
    const found = entriesOf((await reopen(storage)).batches)
    assertEqual(found, ['21@2 command z', '22@2 command zz'])
  })
}

function refusalLaws(it: Law, make: MakeStorage): void {
  const cases: [string, DiskRequest][] = [
    ['a reset without a snapshot', resetting(save(4, 2, 'a'), { index: 21, term: 2 })],
    ['a reset in another term', resetting(save(4, 3, 'a'), { index: 20, term: 3 })],
    ['a reset of a term without a ballot', resetting(save(4, 1, 'a'), { index: 9, term: 2 })],
    [
      'a gap behind a reset',
      resetting(save(4, 2, 'a', batch(22, 2, ['x'])), { index: 20, term: 2 }),
    ],
    [
      'a term that falls behind a reset',
      resetting(save(4, 2, 'a', batch(21, 1, ['x'])), { index: 20, term: 2 }),
    ],
    ['to forget what no snapshot stands for', { type: 'forget', before: 22 }],
  ]
  for (const [what, wrong] of cases) {
    it(`refuses ${what}`, async () => {
      const { storage, node } = await doAll(make, [...appends(3), { index: 20, term: 2 }])
      node.save$.next(wrong)
      assertInvariantError(await node.ended())
      const { batches, snapshot } = await reopen(storage)
      assertEqual(
        [entriesOf(batches), snapshot],
        [['1@1 command e1', '2@1 command e2', '3@1 command e3'], mark(20, 2)],
      )
    })
  }
}

function compactLaws(it: Law, make: MakeStorage): void {
  it('keeps all entries that are still needed, and the term and vote, when it compacts', async () => {
    const { storage, node } = await doAll(make, [...appends(60), { index: 40, term: 1 }])
    node.save$.next({ type: 'forget', before: 31 })
    node.save$.next(save(61, 7, 'b'))
    await node.acknowledged(61)
    node.stop()
    const { term, vote, batches, snapshot } = await reopen(storage)
    assertEqual([term, vote, snapshot], [7, 'b', mark(40, 1)])
    assertAtMost(batches[0]!.index, 31)
    assertEqual(
      entriesOf(batches).slice(-30),
      Array.from({ length: 30 }, (_, i) => `${i + 31}@1 command e${i + 31}`),
    )
  })

  it('appends to a log of which everything was compacted', async () => {
    const { storage, node } = await doAll(make, [...appends(60), { index: 60, term: 1 }])
    node.save$.next({ type: 'forget', before: 61 })
    node.save$.next(save(61, 2, 'b'))
    await node.acknowledged(61)
    node.stop()
    await reopen(storage)
    const again = run(storage)
    again.save$.next(save(1, 2, 'b', batch(61, 2, ['next'])))
    await again.acknowledged(1)
    again.stop()
    const found = entriesOf((await reopen(storage)).batches)
    assertEqual(found.at(-1), '61@2 command next')
  })

  it('refuses to compact without a snapshot', async () => {
    const { node } = await doAll(make, appends(3))
    node.save$.next({ type: 'forget', before: 2 })
    assertInvariantError(await node.ended())
  })
}

/** Makes each request of a storage, and of a log in a plain array. */
class Model {
  #node: Run
  #sequence = 0
  #term = 1
  /** The first entry follows this index. */
  #base = 0
  #entries: { term: number; text: string }[] = []
  #snapshot: Position = { index: 0, term: 0 }
  /** Entries before this index may be compacted. */
  #needed = 1

  constructor(private readonly storage: Storage) {
    this.#node = run(storage)
  }

  get #last(): number {
    return this.#base + this.#entries.length
  }

  async append(length: number, reset?: Position): Promise<void> {
    const [term, text] = [this.#term, `${this.#sequence}`.repeat(length)]
    const next = save(++this.#sequence, term, 'a', batch(this.#last + 1, term, [text]))
    await saveOne(this.#node, reset === undefined ? next : resetting(next, reset))
    this.#entries.push({ term, text })
  }

  replace(back: number): Promise<void> {
    this.#entries.length = Math.max(this.#snapshot.index, this.#last - back) - this.#base
    this.#term++
    return this.append(8)
  }

  async snapshot(back: number): Promise<void> {
    const index = this.#last - back
    if (index <= this.#snapshot.index) return
    await this.#writeSnapshot({ index, term: this.#entries[index - this.#base - 1]!.term })
  }

  async damagedSnapshot(ahead: number): Promise<void> {
    const wrong = chunksOf(mark(this.#snapshot.index + ahead, 9), someBytes(30), [20], 7)
    assertFields(await write(this.#node, wrong), { type: 'chunkRefused' })
  }

  compact(back: number): void {
    const before = Math.max(1, this.#snapshot.index + 1 - back)
    this.#node.save$.next({ type: 'forget', before })
    this.#needed = Math.max(this.#needed, before)
  }

  async install(ahead: number): Promise<void> {
    const reset = { index: this.#last + ahead, term: ++this.#term }
    // The disk knows the term before a snapshot of a leader in that term arrives.
    await saveOne(this.#node, save(++this.#sequence, this.#term, 'a'))
    await this.#writeSnapshot(reset)
    this.#base = reset.index
    this.#entries = []
    this.#needed = reset.index + 1
    await this.append(6, reset)
  }

  async restart(): Promise<void> {
    this.#node.stop()
    this.#node = run(this.storage)
    this.#sequence = 0
    await this.#node.restored()
  }

  async compare(): Promise<void> {
    this.#node.stop()
    const { term, batches, snapshot } = await reopen(this.storage)
    const first = batches[0]?.index ?? this.#last + 1
    const expected = this.#entries.map(
      ({ term, text }, i) => `${this.#base + i + 1}@${term} command ${text}`,
    )
    assertEqual(areConsecutive(batches, first), true)
    assertAtMost(first, this.#needed)
    assertEqual(entriesOf(batches), expected.slice(Math.max(0, first - this.#base - 1)))
    if (this.#sequence > 0) assertEqual(term, this.#term)
    const { index } = this.#snapshot
    assertEqual(snapshot, index === 0 ? undefined : mark(index, this.#snapshot.term))
  }

  async #writeSnapshot({ index, term }: Position): Promise<void> {
    await write(this.#node, chunksOf(mark(index, term), someBytes(300, index), [90]))
    this.#snapshot = { index, term }
  }
}

function modelLaws(it: Law, make: MakeStorage): void {
  it('loads the same log as a plain array, after any snapshots, resets and compactions', () =>
    forSeeds(15, async (random) => {
      const model = new Model(await make())
      const rare = [
        () => model.replace(random.whole(0, 4)),
        () => model.snapshot(random.whole(0, 3)),
        () => model.damagedSnapshot(random.whole(1, 4)),
        () => model.compact(random.whole(0, 4)),
        () => model.install(random.whole(1, 10)),
        () => model.restart(),
      ]
      for (let left = random.whole(1, 20); left > 0; left--) {
        await (random.is(0.4) ? model.append(random.whole(0, 4000)) : random.pick(rare)())
      }
      await model.compare()
    }))
}
