import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { start, type Cluster } from '../harness/cluster.ts'
import { bytesIn } from '../harness/disk.ts'
import { growth, spread } from '../harness/statistics.ts'
import type { Result } from '../report/report.ts'
import type { Suite } from '../suite.ts'

const OUTSTANDING = 1024

/** Disk and memory may grow by this share over the second half of the run. */
const TOLERANCE = 0.05

/** Size of one log file in MB: a directory may have one more at any moment. */
const LOG_FILE_MB = 16.8

/** Disk and memory of each server, in MB, after this many commands. */
interface Sample {
  readonly commands: number
  readonly rss: readonly number[]
  readonly heap: readonly number[]
  readonly external: readonly number[]
  readonly disk: readonly number[]
}

const METRICS = ['rss', 'heap', 'external', 'disk'] as const

export const flat: Suite = {
  name: 'flat',
  about: `growth of disk and memory during millions of commands, ${OUTSTANDING} of them in flight; measured after garbage collection`,
  onlyNamed: true,
  run: async ({ entries }, environment, print) => {
    const subject = { name: 'engine', script: 'engine.ts', mode: 'submit' }
    const cluster = await start(subject, environment)
    try {
      print(`${'commands'.padStart(12)}  ${METRICS.map((it) => `${it} MB`.padEnd(16)).join('  ')}`)
      const samples = await takeSamples(cluster, entries, print)
      const found = METRICS.map((metric) => result(metric, samples))
      print(verdict(found))
      return found
    } finally {
      await cluster.stop()
    }
  },
}

async function takeSamples(
  cluster: Cluster,
  entries: number,
  print: (text: string) => void,
): Promise<readonly Sample[]> {
  const part = Math.min(1_000_000, Math.ceil(entries / 10))
  const samples: Sample[] = []
  for (let commands = 0; commands < entries;) {
    commands += await applyCommands(cluster, Math.min(part, entries - commands))
    const sample = { commands, ...(await sampleNow(cluster)) }
    samples.push(sample)
    print(row(sample))
  }
  return samples
}

/** Resolves with the number of applied commands: at least `wanted`. */
async function applyCommands(cluster: Cluster, wanted: number): Promise<number> {
  await cluster.startLoad({ outstanding: OUTSTANDING })
  while ((await cluster.count()) < wanted) await sleep(20)
  await cluster.stopLoad()
  return cluster.count()
}

async function sampleNow(cluster: Cluster): Promise<Omit<Sample, 'commands'>> {
  const memory = await cluster.memory()
  return {
    rss: memory.map(({ rss }) => rss / 1e6),
    heap: memory.map(({ heapUsed }) => heapUsed / 1e6),
    external: memory.map(({ external }) => external / 1e6),
    disk: cluster.ids.map((id) => bytesIn(join(cluster.directory, id)) / 1e6),
  }
}

const row = ({ commands, ...sample }: Sample): string => {
  const cells = METRICS.map((metric) => sample[metric].map(Math.round).join(' ').padEnd(16))
  return `${commands.toLocaleString('en').padStart(12)}  ${cells.join('  ')}`
}

/** The server that grew most decides. */
function result(metric: (typeof METRICS)[number], samples: readonly Sample[]): Result {
  const late = samples.slice(Math.floor(samples.length / 2)).map((sample) => sample[metric])
  const servers = late[0]!.map((_, i) => late.map((values) => values[i]!))
  const grown = spread(servers.map(growth))
  const tolerance =
    metric === 'disk' ? Math.max(TOLERANCE, LOG_FILE_MB / Math.min(...late[0]!)) : TOLERANCE
  return {
    suite: 'flat',
    case: `${samples.at(-1)!.commands} commands`,
    metric,
    unit: 'MB',
    ...spread(late.flat()),
    runs: late.length,
    values: late.flat(),
    ratioTo: `the middle of the run`,
    ratio: 1 + grown.max,
    ratioMin: 1 + grown.min,
    ratioMax: 1 + grown.max,
    target: 1 + tolerance,
    met: grown.max <= tolerance,
  }
}

const verdict = (found: readonly Result[]): string =>
  found
    .map(({ metric, ratio, met }) => {
      const percent = ((ratio! - 1) * 100).toFixed(1)
      return `${metric}: ${percent} % over the second half: ${met === true ? 'flat' : 'GROWS'}`
    })
    .join('\n')
