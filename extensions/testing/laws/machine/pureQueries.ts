import { firstValueFrom, timer } from 'rxjs'
import { describeImpurity, titleOfQuery } from '../../../../node/streams/views/purityAudit.ts'
import { assertEqual } from '../assertions.ts'
import { entriesOf, queryAll, type MachineSamples, type Replica } from './replica.ts'

/** Fails for a query whose live view would sleep through a change of its result. */
export async function checkPureQueries<C>(
  replica: Replica<C>,
  samples: MachineSamples<C, unknown>,
): Promise<void> {
  const { queries = [] } = samples
  const check = async (change: () => unknown, sleeps: (i: number) => boolean | undefined) => {
    const before = await queryAll(replica, queries)
    await change()
    for (const [i, after] of (await queryAll(replica, queries)).entries()) {
      try {
        if (sleeps(i) === true) assertEqual(after, before[i])
      } catch (cause) {
        throw new Error(describeImpurity(`${titleOfQuery(queries[i])} (queries[${i}])`), { cause })
      }
    }
  }
  for (const entry of entriesOf(samples)) {
    // A query that throws has no view.
    const views = await Promise.allSettled(
      queries.map(async (query) => replica.watch(query, entry.index - 1)),
    )
    await check(
      () => replica.apply([entry]),
      (i) => views[i]?.status === 'fulfilled' && views[i].value(),
    )
  }
  await check(
    () => firstValueFrom(timer(3)),
    () => true,
  )
}
