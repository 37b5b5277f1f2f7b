import { setTimeout as sleep } from 'node:timers/promises'
import { formatResults } from '../report/format.ts'
import { summarize } from '../report/report.ts'
import { httpCall } from '../stores/httpCall.ts'
import { etcd, etcdIsMissing } from '../stores/etcd.ts'
import { kv } from '../stores/kv.ts'
import type { Store } from '../stores/store.ts'
import type { Suite } from '../suite.ts'

const CRASHES = 20
const QUICK_CRASHES = 3

/** Interval of the attempts to write, in ms: the resolution of the result. */
const ATTEMPT_INTERVAL_MS = 5

/** Pause between two crashes, in ms. */
const PAUSE_MS = 500

/** Target of the ratio to etcd, at most. */
const MAX_RATIO = 0.3

/** Target without etcd. */
const MAX_OUTAGE_MS = 2_000

export const failover: Suite = {
  name: 'failover',
  about: 'time from kill -9 of the leader to the next acknowledged write, with default settings',
  run: async ({ isQuick }, { directory }, print) => {
    const missing = etcdIsMissing()
    if (missing !== undefined) print(missing)
    const stores: Store[] = [await kv(3, directory)]
    try {
      if (missing === undefined) stores.push(await etcd(directory))
      const took: number[][] = stores.map(() => [])
      for (let time = 0; time < (isQuick ? QUICK_CRASHES : CRASHES); time++) {
        for (const [i, store] of stores.entries()) took[i]!.push(await failOver(store, time))
      }
      const [ours, theirs] = took
      const measured = { suite: 'failover', metric: 'outage', unit: 'ms' }
      const aim = { atMost: MAX_OUTAGE_MS }
      const beside = theirs && {
        baseline: { name: 'etcd', values: theirs },
        aim: { atMost: MAX_RATIO },
      }
      const found = [summarize({ ...measured, case: 'rxraft', values: ours!, aim, ...beside })]
      if (theirs) found.push(summarize({ ...measured, case: 'etcd', values: theirs }))
      print(formatResults(found))
      return found
    } finally {
      for (const store of stores) await store.stop()
    }
  },
}

/** Kills the leader and returns the ms until the next acknowledged write. Restarts the server. */
async function failOver(store: Store, time: number): Promise<number> {
  const leader = await store.leader()
  await sleep(PAUSE_MS)
  await httpCall(store.addresses[leader]!, store.put(`before-${time}`, 'x'))
  const began = performance.now()
  const killed = store.kill(leader)
  const others = store.addresses.filter((_, i) => i !== leader)
  const ended = await nextWrite(store, others, time)
  await killed
  store.restart(leader)
  return ended - began
}

/** Returns the time of the first acknowledged write that begins after this call. */
async function nextWrite(
  { put }: Pick<Store, 'put'>,
  addresses: readonly string[],
  time: number,
): Promise<number> {
  let ended: number | undefined
  for (let i = 0; ended === undefined; i++) {
    for (const address of addresses) {
      httpCall(address, put(`after-${time}-${i}`, 'x')).then(
        ({ status }) => {
          if (status === 200) ended ??= performance.now()
        },
        () => undefined,
      )
    }
    await sleep(ATTEMPT_INTERVAL_MS)
  }
  return ended
}
