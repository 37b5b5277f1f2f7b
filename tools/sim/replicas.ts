/** `npm run sim:replicas -- [--seeds 1000] [--from 1] [--scenarios]`: random runs of replicas, or their scenarios. */
import { randomDraining } from './replicas/draining.ts'
import type { Fleet, Scenarios } from './replicas/fleet.ts'
import { neighboursRun } from './replicas/neighboursRun.ts'
import { randomRun } from './replicas/randomRun.ts'
import { failures, scenarios } from './replicas/runs.ts'
import { parseOptions } from './options.ts'

const args = process.argv.slice(2)
const { seeds } = parseOptions(args.filter((arg) => arg !== '--scenarios'))
const totals = {
  seeds: seeds.length,
  failures: 0,
  writes: 0,
  movedVotes: 0,
  healed: 0,
  virtualSeconds: 0,
}

async function counted(fleet: Fleet): Promise<void> {
  totals.healed += await randomRun(fleet)
  const notices = fleet.hosts.flatMap((host) => host.notices)
  totals.movedVotes += notices.filter(
    ({ code, message }) => code === 'members-healed' && message.includes(' votes'),
  ).length
  totals.writes += fleet.acknowledged.length
  totals.virtualSeconds += Math.round(fleet.clock.now() / 1_000)
}

/** Two deployments cost twice as much as one. */
const runsOf = (seed: number): Scenarios => ({
  'random faults': counted,
  'random draining': randomDraining,
  ...(seed % 3 === 0 && { 'two deployments': neighboursRun }),
})

for (const seed of seeds) {
  const runs = args.includes('--scenarios') ? scenarios : runsOf(seed)
  for await (const { checker, message } of failures(runs, seed)) {
    console.log(`seed ${seed}, ${checker}: ${message}`)
    totals.failures++
    process.exitCode = 1
  }
}
console.log(JSON.stringify(totals))
