import { of, Subject, throwError } from 'rxjs'
import { pack, type Batch } from '../../../../lib/protocol/batch.ts'
import type { Save } from '../../../../lib/protocol/storage.ts'
import { areConsecutive, batch, entriesOf, logAfter, reopen, run, save, saveAll } from './run.ts'
import { compactionLaws } from './compaction.ts'
import { identityLaws } from './identity.ts'
import type { MakeStorage } from './makeStorage.ts'
import type { StorageModule } from './otherProcess.ts'
import { ownerLaws } from './owner.ts'
import { snapshotLaws } from './snapshots.ts'
import { refuseSurplus, refuseUnknownNames } from '../../arguments.ts'
import { assertEqual, assertFields, assertInvariantError } from '../assertions.ts'
import { forSeeds, lawsOf, type JestTestFunction, type Law, type TestFunction } from '../law.ts'
import type { Prng } from '../../prng.ts'

/**
 * Adds a test for each law of a storage. `make` returns a new, empty storage; each subscription to it is a restart.
 *
 * ```ts
 * describe('my storage', () => storageLaws(it, () => createStorage(newDirectory()), { module: './storage.js' }))
 * ```
 *
 * @param processes Adds the laws of one owner, which run in real processes. Only a storage in memory can do without them.
 */
export function storageLaws(
  test: TestFunction | JestTestFunction,
  make: MakeStorage,
  processes?: StorageModule,
): void {
  refuseSurplus('storageLaws', arguments.length, 3)
  refuseUnknownNames('storageLaws', processes)
  const it = lawsOf(test)
  acknowledgementLaws(it, make)
  logLaws(it, make)
  refusalLaws(it, make)
  voteLaws(it, make)
  identityLaws(it, make)
  lifecycleLaws(it, make)
  modelLaws(it, make)
  snapshotLaws(it, make)
  compactionLaws(it, make)
  if (processes !== undefined) ownerLaws(it, processes)
}

const appends = (count: number, from = 1): Save[] =>
  Array.from({ length: count }, (_, i) =>
    save(i + 1, 1, 'a', batch(from + i, 1, [`command ${from + i}`])),
  )

function acknowledgementLaws(it: Law, make: MakeStorage): void {
  it('loads an empty log from an empty disk, before any other event', async () => {
    const node = run(await make())
    await node.restored()
    assertEqual(node.events, [{ type: 'restored', term: 0, vote: undefined, batches: [] }])
    node.stop()
  })

  it('acknowledges each save once, in order, with its sequence and term [bug 15]', async () => {
    const node = run(await make())
    await node.restored()
    node.save$.next(save(1, 1, 'a', batch(1, 1, ['x'])))
    node.save$.next(save(2, 2, undefined))
    node.save$.next(save(3, 2, 'b', batch(1, 2, ['y', 'z'])))
    await node.acknowledged(3)
    assertEqual(node.events.slice(1), [
      { type: 'saved', sequence: 1, term: 1 },
      { type: 'saved', sequence: 2, term: 2 },
      { type: 'saved', sequence: 3, term: 2 },
    ])
    node.stop()
  })

  it('handles saves that arrive before it has loaded', async () => {
    const storage = await make()
    const node = run(storage, appends(3))
    await node.acknowledged(3)
    assertEqual(
      node.events.map((event) => event.type),
      ['restored', 'saved', 'saved', 'saved'],
    )
    node.stop()
    assertEqual(entriesOf((await reopen(storage)).batches), logAfter(appends(3)))
  })

  it('acknowledges each save of a burst', async () => {
    const storage = await make()
    const saves = appends(2000)
    const node = run(storage)
    await node.restored()
    for (const save of saves) node.save$.next(save)
    await node.acknowledged(saves.length)
    assertEqual(
      node.saved.map((saved) => saved.sequence),
      saves.map((save) => save.sequence),
    )
    node.stop()
    assertEqual(entriesOf((await reopen(storage)).batches), logAfter(saves))
  })

  it('accepts a save while it emits an acknowledgement', async () => {
    const saves = appends(50)
    const save$ = new Subject<Save>()
    const sequences: number[] = []
    await new Promise<void>((resolve, reject) => {
      void Promise.resolve(make()).then((storage) =>
        storage(save$).subscribe({
          next: (event) => {
            if (event.type === 'saved') sequences.push(event.sequence)
            const next = saves[sequences.length]
            if (next === undefined) save$.complete()
            else save$.next(next)
          },
          error: reject,
          complete: resolve,
        }),
      )
    })
    assertEqual(
      sequences,
      saves.map((save) => save.sequence),
    )
  })
}

function logLaws(it: Law, make: MakeStorage): void {
  const restoresWhatWasSaved = async (saves: Save[]): Promise<void> => {
    const storage = await make()
    await saveAll(storage, saves)
    const { batches } = await reopen(storage)
    assertEqual(entriesOf(batches), logAfter(saves))
    assertEqual(areConsecutive(batches), true)
  }

  it('loads commands and empty entries of any length', () =>
    restoresWhatWasSaved([
      save(1, 1, 'a', batch(1, 1, [''], 'noop')),
      save(2, 1, 'a', batch(2, 1, ['', 'x', '', 'y'.repeat(200_000)]), batch(6, 1, ['z'])),
    ]))

  it('loads entries of every kind, and any number of entries without commands', () =>
    restoresWhatWasSaved([
      save(1, 1, 'a', batch(1, 1, ['x'], 'request'), batch(2, 1, ['y'], 'command')),
      save(2, 1, 'a', batch(3, 1, new Array<string>(5_000).fill(''), 'withheld')),
      save(3, 1, 'a', batch(5_003, 1, [''], 'withheld'), batch(5_004, 1, ['{}'], 'members')),
    ]))

  it('loads a batch with its original bytes', async () => {
    const storage = await make()
    const bytes = pack([Uint8Array.from({ length: 256 }, (_, i) => i), new Uint8Array(2000)])
    const batch: Batch = { index: 1, term: 7, kind: 'command', count: 2, bytes }
    await saveAll(storage, [save(1, 7, 'a', batch)])
    const [restored] = (await reopen(storage)).batches
    assertEqual({ ...restored, bytes: [...restored!.bytes] }, { ...batch, bytes: [...bytes] })
  })

  it('keeps its log over several restarts', async () => {
    const storage = await make()
    for (const round of [0, 1, 2]) await saveAll(storage, appends(5, 1 + 5 * round))
    assertEqual(entriesOf((await reopen(storage)).batches), logAfter(appends(15)))
  })

  const four = batch(1, 1, ['a', 'b', 'c', 'd'])
  const cases = [
    ['from its beginning', [batch(1, 2, ['x'])]],
    ['in its middle', [batch(3, 2, ['x'])]],
    ['at its last entry', [batch(4, 2, ['x', 'y'])]],
    ['across batches', [batch(5, 1, ['e', 'f']), batch(7, 1, ['g']), batch(2, 2, ['x', 'y'])]],
    ['again and again', [batch(3, 2, ['x', 'y', 'z']), batch(4, 3, ['p']), batch(5, 3, ['q'])]],
  ] as const
  for (const [where, batches] of cases) {
    it(`replaces entries that a new batch overlaps ${where} [bug 12]`, async () => {
      await restoresWhatWasSaved([save(1, 3, 'a', four, ...batches)])
      await restoresWhatWasSaved([
        save(1, 3, 'a', four),
        ...batches.map((batch, i) => save(i + 2, 3, 'a', batch)),
      ])
    })
  }
}

function refusalLaws(it: Law, make: MakeStorage): void {
  const cases = [
    ['a gap', save(2, 1, 'a', batch(3, 1, ['x']))],
    ['a term that falls', save(2, 2, 'a', batch(2, 2, ['x']), batch(3, 1, ['y']))],
    ['entries of a term that has no ballot', save(2, 1, 'a', batch(2, 2, ['x']))],
  ] as const
  for (const [what, wrong] of cases) {
    it(`refuses ${what} [bug 17]`, async () => {
      const storage = await make()
      const node = run(storage, [save(1, 1, 'a', batch(1, 1, ['first']))])
      await node.acknowledged(1)
      node.save$.next(wrong)
      assertInvariantError(await node.ended())
      assertEqual(entriesOf((await reopen(storage)).batches), ['1@1 command first'])
    })
  }
}

function voteLaws(it: Law, make: MakeStorage): void {
  it('keeps the term and vote, also without entries [bug 7]', async () => {
    const storage = await make()
    await saveAll(storage, [save(1, 4, undefined), save(2, 4, 'n-ä')])
    assertFields(await reopen(storage), { term: 4, vote: 'n-ä' })
    await saveAll(storage, [save(1, 5, undefined)])
    assertFields(await reopen(storage), { term: 5, vote: undefined })
  })

  it('keeps a term and vote that are saved with entries [bug 4]', async () => {
    const storage = await make()
    await saveAll(storage, [save(1, 3, 'b', batch(1, 2, ['x']))])
    const { term, vote, batches } = await reopen(storage)
    assertEqual([term, vote, ...entriesOf(batches)], [3, 'b', '1@2 command x'])
  })

  const cases = [
    ['goes back', save(2, 4, 'b'), 'is lower than the saved term'],
    ['is voted in twice', save(2, 5, 'b'), 'vote in term 5'],
    ['forgets its vote', save(2, 5, undefined), 'vote in term 5'],
  ] as const
  for (const [how, wrong, expected] of cases) {
    it(`refuses a term that ${how} [bug 69]`, async () => {
      const storage = await make()
      const node = run(storage, [save(1, 5, 'a')])
      await node.acknowledged(1)
      node.save$.next(wrong)
      assertInvariantError(await node.ended(), expected)
      assertFields(await reopen(storage), { term: 5, vote: 'a' })
    })
  }
}

function lifecycleLaws(it: Law, make: MakeStorage): void {
  it('completes after the last acknowledgement when its source completes', async () => {
    const node = run(await make(), appends(20))
    node.save$.complete()
    assertEqual(await node.ended(), undefined)
    assertEqual(node.saved.length, 20)
  })

  it('completes if its source completes before it has loaded', async () => {
    const storage = await make()
    const types: string[] = []
    await storage(of(...appends(2))).forEach((event) => void types.push(event.type))
    assertEqual(types, ['restored', 'saved', 'saved'])
  })

  it('passes on the error of its source', async () => {
    const storage = await make()
    const cause = new Error('mine')
    const ended = storage(throwError(() => cause)).forEach(() => {})
    assertEqual(await ended.catch((error: unknown) => error), cause)
    assertEqual((await reopen(storage)).batches, [])
  })

  it('emits nothing after it is unsubscribed, and can be subscribed again at once', async () => {
    const storage = await make()
    const first = run(storage)
    await first.restored()
    for (const save of appends(10)) first.save$.next(save)
    first.stop()
    const expected = first.events.length
    const second = run(storage)
    const found = entriesOf((await second.restored()).batches)
    assertEqual(found, logAfter(appends(10)).slice(0, found.length))
    assertEqual(first.events.length, expected)
    second.stop()
  })

  it('can be unsubscribed while it emits an acknowledgement', async () => {
    const storage = await make()
    const sequences: number[] = []
    const save$ = new Subject<Save>()
    await new Promise<void>((resolve) => {
      const subscription = storage(save$).subscribe((event) => {
        if (event.type !== 'saved') return
        sequences.push(event.sequence)
        subscription.unsubscribe()
        resolve()
      })
      for (const save of appends(10)) save$.next(save)
    })
    await reopen(storage)
    assertEqual(sequences, [1])
  })

  it('leaves no timers, files or other handles open', async () => {
    const before = process.getActiveResourcesInfo()
    const storage = await make()
    await saveAll(storage, appends(10))
    run(storage).stop()
    const isClosed = (): boolean => {
      const open = process.getActiveResourcesInfo()
      for (const text of before) if (open.includes(text)) open.splice(open.indexOf(text), 1)
      return open.every((text) => text === 'Immediate')
    }
    const deadline = performance.now() + 10_000
    while (!isClosed() && performance.now() < deadline) await new Promise(setImmediate)
    assertEqual(isClosed(), true)
  })
}

/** Random saves of a correct node, in order. */
export function randomSaves(random: Prng, maxLength: number): Save[] {
  let term = 1
  let vote: string | undefined
  let last = 0
  return Array.from({ length: random.whole(1, maxLength) }, (_, i) => {
    const length = random.whole(0, 3)
    if (random.is(0.5)) {
      term++
      vote = undefined
      if (length > 0) last = Math.max(0, last - random.whole(0, 4))
    }
    vote ??= random.pick([undefined, 'a', 'b'])
    const text = () => `${i}`.repeat(random.whole(0, 40))
    const batches = Array.from({ length }, () => {
      const next = batch(last + 1, term, Array.from({ length: random.whole(1, 4) }, text))
      last += next.count
      return next
    })
    return save(i + 1, term, vote, ...batches)
  })
}

function modelLaws(it: Law, make: MakeStorage): void {
  it('loads the same log as a plain array, with a restart after any save', () =>
    forSeeds(40, async (random) => {
      const storage = await make()
      const saves = randomSaves(random, 20)
      const restart = random.whole(0, saves.length - 1)
      await saveAll(storage, saves.slice(0, restart))
      await saveAll(storage, saves.slice(restart))
      const { term, vote, batches } = await reopen(storage)
      const { term: lastTerm, vote: lastVote } = saves.at(-1)!
      assertEqual([term, vote, entriesOf(batches)], [lastTerm, lastVote, logAfter(saves)])
    }))
}
