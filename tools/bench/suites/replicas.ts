import { deployment, ready } from '../../rig/replicas/deployment.ts'
import { formatResults } from '../report/format.ts'
import { summarize } from '../report/report.ts'
import type { Suite } from '../suite.ts'

const CASES = [
  { key: 'formed', case: 'start of the last replica', metric: 'first commit', aim: { atMost: 5 } },
  { key: 'healed', case: 'death of a voter', metric: 'spare server', aim: { atMost: 15 } },
] as const

export const replicas: Suite = {
  name: 'replicas',
  about:
    'time until replicas behind a DNS name have formed a cluster, and have replaced a dead voter',
  notQuick: true,
  run: async ({ runs }, { directory }, print) => {
    const all: Times[] = []
    for (let run = 0; run < runs; run++) all.push(await measure(directory, run % 3))
    const found = CASES.map(({ key, ...named }) =>
      summarize({ ...named, suite: 'replicas', unit: 's', values: all.map((times) => times[key]) }),
    )
    print(formatResults(found))
    return found
  },
}

type Times = Readonly<Record<'formed' | 'healed', number>>

async function measure(directory: string, victim: number): Promise<Times> {
  const pods = await deployment(directory, { log: false })
  try {
    const first = [pods.start(), pods.start()]
    await Promise.all(first.map((pod) => pod.until(() => true)))
    const startedAt = performance.now()
    const last = pods.start()
    await ready(last)
    await last.add(1)
    const formed = (performance.now() - startedAt) / 1_000

    const standby = pods.start()
    await ready(standby)
    const killedAt = performance.now()
    await [...first, last][victim]!.kill()
    await standby.until(({ id, voters }) => voters.includes(id))
    return { formed, healed: (performance.now() - killedAt) / 1_000 }
  } finally {
    await pods.close()
  }
}
