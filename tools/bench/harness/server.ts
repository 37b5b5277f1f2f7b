import { fork, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Caller } from '../../rig/calls.ts'
import type { WorkerConfig, Worker } from './worker.ts'

/** What is measured: a script that runs as several processes. */
export interface Subject {
  readonly name: string
  /** Path below `tools/bench/subjects/`, or the absolute path of a bundle. */
  readonly script: string
  readonly mode: string
  /** Number of processes. Default: 3. */
  readonly processes?: number
}

export interface Environment {
  /** A directory on a real disk. */
  readonly directory: string
  /** Directory for the CPU profiles of all processes. Default: no profiles. */
  readonly profiles?: string | undefined
}

/** A process of a cluster. */
export interface Server extends Pick<Caller<Worker>, 'call'> {
  /** Lets the process run for this share of the time only, until the returned function is called. */
  slow(share: number): () => void
  /** Stops the process, and resolves when it has exited. */
  stop(): Promise<void>
  /** Ends the process with `kill -9`, and launches another one in its place. */
  relaunch(): Promise<Server>
}

const SUBJECTS = fileURLToPath(new URL('../subjects', import.meta.url))
const BUILT = fileURLToPath(new URL('../tsconfig.built.json', import.meta.url))

export function launch(subject: Subject, config: WorkerConfig, environment: Environment): Server {
  const { profiles } = environment
  const script = resolve(SUBJECTS, subject.script)
  const loader = script.endsWith('.ts') ? ['--import', 'tsx'] : []
  // Every thread writes a profile into this folder. That of the main thread has a 0 before its last number.
  const folder = profiles === undefined ? undefined : join(profiles, `${subject.name}-${config.id}`)
  const profiling = folder === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${folder}`]
  const child = fork(script, [JSON.stringify(config)], {
    execArgv: ['--expose-gc', ...loader, ...profiling],
    // Measure the published package: the name `rxraft` resolves to the build, not to the sources.
    env: { ...process.env, TSX_TSCONFIG_PATH: BUILT },
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  })
  const caller = new Caller<Worker>(child)
  return {
    call: (name, ...args) => caller.call(name, ...args),
    slow: (share) => slow(child, share),
    stop: () => end(child),
    relaunch: async () => {
      child.kill('SIGKILL')
      await once(child, 'exit')
      return launch(subject, config, environment)
    },
  }
}

/** One period of running and pausing, in ms. */
const SLOW_PERIOD_MS = 100

/** Pauses and continues the process in turns. This slows down all that it does: disk, network and code. */
function slow(child: ChildProcess, share: number): () => void {
  let due: NodeJS.Timeout
  const goOn = (): void => {
    child.kill('SIGCONT')
    due = setTimeout(halt, SLOW_PERIOD_MS * share)
  }
  const halt = (): void => {
    child.kill('SIGSTOP')
    due = setTimeout(goOn, SLOW_PERIOD_MS * (1 - share))
  }
  halt()
  return () => {
    clearTimeout(due)
    child.kill('SIGCONT')
  }
}

async function end(worker: ChildProcess): Promise<void> {
  if (worker.exitCode !== null || worker.signalCode !== null) return
  const exited = once(worker, 'exit')
  const alarm = setTimeout(() => worker.kill('SIGKILL'), 5_000)
  if (worker.connected) worker.disconnect()
  await exited
  clearTimeout(alarm)
}
