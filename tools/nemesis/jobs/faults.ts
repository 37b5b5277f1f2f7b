import { setTimeout as sleep } from 'node:timers/promises'
import type { JobCluster } from '../../rig/jobs/cluster.ts'
import type { Daemon } from '../../rig/daemon.ts'
import type { Prng } from '../../../extensions/testing/prng.ts'
import { CRASH, DRAIN_SIGNAL, type Note } from './program.ts'

/** Ends processes and starts them again, also those that a handler has crashed. */
export class Supervisor {
  readonly #ending = new Set<Daemon>()
  readonly #timer = setInterval(() => {
    for (const daemon of this.processes)
      if (daemon.exitCode === CRASH && !this.#ending.has(daemon)) daemon.restart()
  }, 200)

  constructor(
    private readonly processes: readonly Daemon[],
    private readonly note: Note,
  ) {}

  async restart(processes: readonly Daemon[], signal: NodeJS.Signals, downtime = 0): Promise<void> {
    this.throwIfExited()
    for (const daemon of processes) {
      this.#ending.add(daemon)
      if (signal === 'SIGKILL') this.note('died', daemon.pid)
    }
    await Promise.all(processes.map((daemon) => daemon.end(signal)))
    this.#throwIfFailed(processes)
    await sleep(downtime)
    for (const daemon of processes) daemon.restart()
    this.#ending.clear()
  }

  throwIfExited(): void {
    const exited = this.processes.find((daemon) => daemon.hasExited && daemon.exitCode !== CRASH)
    if (exited !== undefined) throw new Error(`a process exited by itself: see ${exited.log}`)
  }

  /** An uncaught error must not pass for the end of a drain. */
  #throwIfFailed(processes: readonly Daemon[]): void {
    const failed = processes.find(({ exitCode }) => exitCode === 1)
    if (failed !== undefined) throw new Error(`a process failed: see ${failed.log}`)
  }

  stop(): void {
    clearInterval(this.#timer)
    for (const { pid } of this.processes) this.note('died', pid)
  }
}

/** Faults by name. Each one ends with all processes started. */
export function faultsOf(
  cluster: JobCluster,
  workers: readonly Daemon[],
  supervisor: Supervisor,
  random: Prng,
): Readonly<Record<string, () => Promise<void>>> {
  const kill = (...processes: Daemon[]) =>
    supervisor.restart(processes, 'SIGKILL', random.between(0, 800))
  return {
    'kill a worker': () => kill(random.pick(workers)),
    'kill a server': () => kill(random.pick(cluster.servers)),
    'kill the leader and a worker': async () => kill(await cluster.leader(), random.pick(workers)),
    'kill all servers': () => kill(...cluster.servers),
    'deploy one process after another': async () => {
      for (const daemon of [...cluster.servers, ...workers])
        await supervisor.restart([daemon], DRAIN_SIGNAL)
    },
    'pause a worker': async () => {
      const worker = random.pick(workers)
      worker.signal('SIGSTOP')
      await sleep(random.between(700, 5000))
      worker.signal('SIGCONT')
    },
  }
}
