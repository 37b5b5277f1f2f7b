import { delay, identity, map, of, pipe } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { describe, expect, it } from 'vitest'
import { memory, memoryDisk } from '../../../adapters/storage/memory.ts'
import { storageLaws } from '../../../extensions/testing/laws/storage/storageLaws.ts'
import {
  batch,
  entriesOf,
  reopen,
  run,
  save,
  saveAll,
} from '../../../extensions/testing/laws/storage/run.ts'

describe('memory fulfils the contract of a storage', () => {
  storageLaws(it, () => pipe(identity, memory()))
})

describe('memory', () => {
  it('the memory storage loads on subscription, and acknowledges each save at once', () => {
    const node = run(memory())
    expect(node.events).toHaveLength(1)
    node.save$.next(save(1, 1, 'a'))
    expect(node.events).toHaveLength(2)
    node.stop()
  })

  it('a memory disk keeps its data for the next storage', async () => {
    const disk = memoryDisk()
    await saveAll(memory(disk), [save(1, 1, 'a', batch(1, 1, ['x']))])
    expect(entriesOf((await reopen(memory(disk))).batches)).toEqual(['1@1 command x'])
    expect((await reopen(memory())).batches).toEqual([])
  })

  it('loaded batches do not change with later saves', async () => {
    const disk = memoryDisk()
    await saveAll(memory(disk), [save(1, 1, 'a', batch(1, 1, ['x', 'y']))])
    const before = disk.read()
    await saveAll(memory(disk), [save(1, 2, 'a', batch(2, 2, ['z']))])
    expect(entriesOf(before.batches)).toEqual(['1@1 command x', '2@1 command y'])
  })

  it('an operator behind the memory storage makes it slow, in virtual time', () => {
    const scheduler = new TestScheduler((actual, expected) => expect(actual).toEqual(expected))
    scheduler.run(({ hot, expectObservable }) => {
      const saves = { a: save(1, 1, 'a'), b: save(2, 1, 'a') }
      const slow$ = memory()(hot('--a--b---|', saves)).pipe(
        map((event) => event.type),
        delay(3),
      )
      expectObservable(slow$).toBe('---R-s--s|', { R: 'restored', s: 'saved' })
    })
  })

  it('the memory storage does nothing before it is subscribed', () => {
    const disk = memoryDisk()
    void memory(disk)(of(save(1, 1, 'a')))
    expect(disk.read().term).toBe(0)
  })
})
