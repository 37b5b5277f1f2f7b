import type { DurableRow } from '../../../../lib/types/durableMachine.ts'
import { assertEqual } from '../assertions.ts'
import type { Law } from '../law.ts'
import type { DurableReplica } from './durableReplica.ts'
import { entriesOf, observe, queryAll, type MachineSamples } from './replica.ts'

const row = (key: string, ...bytes: number[]): DurableRow => [key, Uint8Array.from(bytes)]

function assertRows(actual: readonly DurableRow[], ...expected: DurableRow[]): void {
  assertEqual(
    actual.toSorted(([a], [b]) => (a < b ? -1 : 1)),
    expected,
  )
}

/** The laws of a machine with a database of its own. */
export function durableLaws<C>(
  it: Law,
  start: () => Promise<DurableReplica<C>>,
  samples: MachineSamples<C, unknown>,
): void {
  it('keeps its state and the latest rows over a restart', async () => {
    const replica = await start()
    await replica.apply(entriesOf(samples), [row('a', 1), row('b', 2), row('c', 0, 255)])
    await replica.apply([], [row('a', 3), ['b', undefined], ['unknown', undefined]])
    await replica.machine.sync()
    const before = await observe(replica, samples)
    assertRows(await replica.restart(), row('a', 3), row('c', 0, 255))
    assertEqual(await observe(replica, samples), before)
  })

  it('hides an open transaction from queries, and rolls it back when it closes', async () => {
    const replica = await start()
    await replica.machine.sync()
    const before = await observe(replica, samples)
    await replica.machine.apply(entriesOf(samples))
    assertEqual(await queryAll(replica, samples.queries), before.queries)
    await replica.restart()
    assertEqual(await observe(replica, samples), before)
  })

  it('commits several calls of apply as one transaction', async () => {
    const [whole, parts] = [await start(), await start()]
    await whole.apply(entriesOf(samples))
    for (const entry of entriesOf(samples)) await parts.machine.apply([entry])
    await parts.machine.commit([])
    assertEqual(await observe(parts, samples), await observe(whole, samples))
  })

  it('refuses to open a database that is open', async () => {
    const { machine } = await start()
    const openAgain = async () => machine.open()
    assertEqual(
      await openAgain().then(
        () => 'opened',
        () => 'refused',
      ),
      'refused',
    )
  })

  it('keeps its database while a snapshot is staged, and replaces all of it at the restore', async () => {
    const [source, target] = [await start(), await start()]
    await source.apply(entriesOf(samples), [row('new', 1)])
    await target.apply([], [row('old', 2)])
    await target.machine.sync()
    const before = await observe(target, samples)
    const chunks = await (await source.snapshot())()
    await target.stage(chunks)
    assertRows(await target.restart(), row('old', 2))
    assertEqual(await observe(target, samples), before)
    // A longer snapshot that never completes.
    await target.stage([new Uint8Array(20_000 * (chunks.length + 1)).fill(7)])
    assertRows(await target.restore(chunks), row('new', 1))
    assertRows(await target.restart(), row('new', 1))
    assertEqual(await observe(target, samples), await observe(source, samples))
  })
}
