import { setTimeout as sleep } from 'node:timers/promises'
import type { JobCluster } from '../../../../bench/jobs/cluster.ts'
import type { Daemon } from '../../../../bench/stores/daemon.ts'
import type { Prng } from '../../../../testing/simulation/profile/prng.ts'

export async function killAndRestart(
  processes: readonly Daemon[],
  downtime: number,
): Promise<void> {
  throwIfExited(processes)
  await Promise.all(processes.map((daemon) => daemon.end('SIGKILL')))
  await sleep(downtime)
  for (const daemon of processes) daemon.restart()
}

export function throwIfExited(processes: readonly Daemon[]): void {
  const exited = processes.find((daemon) => daemon.hasExited)
  if (exited !== undefined) throw new Error(`a process exited by itself: see ${exited.log}`)
}

/** Faults by name. Each one ends with all processes started. */
export function faultsOf(
  cluster: JobCluster,
  workers: readonly Daemon[],
  random: Prng,
): Readonly<Record<string, () => Promise<void>>> {
  const kill = (...processes: Daemon[]) => killAndRestart(processes, random.between(0, 800))
  return {
    'kill a worker': () => kill(random.pick(workers)),
    'kill a server': () => kill(random.pick(cluster.servers)),
    'kill the leader and a worker': async () => kill(await cluster.leader(), random.pick(workers)),
    'kill all servers': () => kill(...cluster.servers),
    // Longer than a session: only such a worker reports results of jobs that it has lost.
    'pause a worker': async () => {
      const worker = random.pick(workers)
      worker.signal('SIGSTOP')
      await sleep(random.between(700, 1500))
      worker.signal('SIGCONT')
    },
  }
}
