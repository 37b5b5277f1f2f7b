import { formatResults } from '../report/format.ts'
import { summarize } from '../report/report.ts'
import type { Suite } from '../suite.ts'
import { VirtualCluster } from '../virtual/cluster.ts'
import { commands } from '../harness/load.ts'

/** Latency between two servers, in ms. */
const LATENCY_MS = 30

const SEEDS = 20
const QUICK_SEEDS = 5

/** Number of commands, one in each virtual ms. */
const STREAM_COMMANDS = 1000

export const wan: Suite = {
  name: 'wan',
  about: `commits, reads and elections in virtual time, with default timeouts and a latency of ${LATENCY_MS} ms`,
  run: ({ isQuick }, _environment, print) => {
    const seeds = Array.from({ length: isQuick ? QUICK_SEEDS : SEEDS }, (_, seed) => seed)
    const all = seeds.map(measure)
    const named = { suite: 'wan', case: `${LATENCY_MS} ms a way`, unit: 'virtual ms' }
    const found = (['commit', 'read', 'stream', 'election'] as const).map((metric) =>
      summarize({ ...named, metric, values: all.map((it) => it[metric]) }),
    )
    print(formatResults(found))
    return Promise.resolve(found)
  },
}

/**
 * Measures one command, one linearizable read on the leader, the slowest command of a stream, and an
 * election after a crash.
 */
function measure(seed: number) {
  const cluster = new VirtualCluster(LATENCY_MS, seed)
  try {
    cluster.elect()
    cluster.clock.runUntil(cluster.clock.now() + 1000)
    const commit = cluster.time((done) => submit(cluster, done))
    const read = cluster.time((done) => void cluster.leader.query('sum').subscribe(done))
    return { commit, read, stream: stream(cluster), election: cluster.crashLeader() }
  } finally {
    cluster.stop()
  }
}

const submit = (cluster: VirtualCluster, applied: () => void): void =>
  cluster.leader.submit(commands(1)[0]!, {
    applied,
    failed: (error) => {
      throw error
    },
  })

/** Submits a command in each virtual ms, and returns the longest latency. */
function stream(cluster: VirtualCluster): number {
  const { clock } = cluster
  let slowest = 0
  let left = STREAM_COMMANDS
  cluster.time((done) => {
    const one = (i: number): void => {
      const began = clock.now()
      submit(cluster, () => {
        slowest = Math.max(slowest, clock.now() - began)
        if (--left === 0) done()
      })
      if (i + 1 < STREAM_COMMANDS) clock.after(1, () => one(i + 1))
    }
    one(0)
  })
  return slowest
}
