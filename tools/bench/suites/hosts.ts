import { etcdServers, NotImposed, replicas, type Cluster } from '../hosts/clusters.ts'
import { CONDITIONS, type Condition } from '../hosts/conditions.ts'
import { network } from '../hosts/network.ts'
import { Writer } from '../hosts/writer.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import { etcdIsMissing } from '../stores/etcd.ts'
import type { Suite } from '../suite.ts'

/** A trial ends after this long without a write. */
const PATIENCE_MS = 25_000

export const hosts: Suite = {
  name: 'hosts',
  about:
    'elections, failed calls and the longest gap between writes under pauses, slow disks and distance, with default settings',
  onlyNamed: true,
  run: async ({ isQuick }, { directory }, print) => {
    const missing = etcdIsMissing()
    if (missing !== undefined) print(missing)
    const all: Result[] = []
    for (const condition of CONDITIONS) {
      for (const start of missing === undefined ? [replicas, etcdServers] : [replicas]) {
        const way = network(condition.roundTripMs)
        const cluster = await start(directory, way)
        const name = `${cluster.name}: ${condition.name}`
        try {
          const trials: Trial[] = []
          while (trials.length < (isQuick ? 1 : condition.trials))
            trials.push(await trial(cluster, condition))
          const found = await report(name, trials, start === replicas ? condition : {})
          print(formatResults(found))
          if (trials.some(({ hasRecovered }) => !hasRecovered))
            print(`${name}: no write within ${PATIENCE_MS} ms, so the real gap is longer`)
          all.push(...found)
        } catch (error) {
          if (!(error instanceof NotImposed)) throw error
          print(`${name} is not measured: ${error.message}`)
        } finally {
          await cluster.stop()
          way.close()
        }
      }
    }
    return all
  },
}

interface Trial {
  readonly elections: number
  readonly gap: number
  readonly hasRecovered: boolean
  /** Some are open until their timeout. */
  readonly calls: readonly Promise<boolean>[]
}

/** Writes through the followers, from before the disturbance until writes work again. Then repairs the cluster. */
async function trial(cluster: Cluster, { syncMs, disturb }: Condition): Promise<Trial> {
  const leader = await cluster.leader()
  await Promise.all(cluster.addresses.map((address) => warmUp(cluster, address)))
  const followers = cluster.addresses.filter((_, i) => i !== leader)
  const term = async (): Promise<number> =>
    Math.max(...(await Promise.all(followers.map((address) => cluster.termOf(address)))))
  const before = await term()
  const speedUp = syncMs === undefined ? undefined : await cluster.slowSyncs(syncMs)
  const writer = new Writer(cluster, followers)
  await writer.nextWrite(PATIENCE_MS)
  try {
    await disturb(cluster, leader)
    const hasRecovered = await writer.nextWrite(PATIENCE_MS)
    const gap = writer.stop()
    return { hasRecovered, gap, calls: writer.calls, elections: (await term()) - before }
  } finally {
    writer.stop()
    await speedUp?.()
    revive(cluster, leader)
  }
}

/** Waits until a server has caught up and takes writes. */
async function warmUp(cluster: Cluster, address: string): Promise<void> {
  const writer = new Writer(cluster, [address])
  const works = await writer.nextWrite(PATIENCE_MS)
  writer.stop()
  if (!works) throw new Error(`${cluster.name} at ${address} takes no write before the trial`)
}

function revive({ servers }: Cluster, leader: number): void {
  const server = servers[leader]!
  if (server.hasExited) server.restart()
  else server.signal('SIGCONT')
}

async function report(
  name: string,
  trials: readonly Trial[],
  { maxElections, maxGapMs }: Partial<Condition>,
): Promise<Result[]> {
  const outcomes = await Promise.all(trials.map(({ calls }) => Promise.all(calls)))
  const failed = outcomes.map((all) => all.filter((hasSucceeded) => !hasSucceeded).length)
  const one = (metric: string, unit: string, values: number[], atMost?: number): Result =>
    summarize({
      suite: 'hosts',
      case: name,
      metric,
      unit,
      values,
      aim: atMost === undefined ? undefined : { atMost },
    })
  return [
    one(
      'elections',
      'terms',
      trials.map(({ elections }) => elections),
      maxElections,
    ),
    one('failed', 'calls', failed),
    one(
      'longest gap',
      'ms',
      trials.map(({ gap }) => gap),
      maxGapMs,
    ),
  ]
}
