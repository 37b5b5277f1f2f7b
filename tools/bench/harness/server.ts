import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Caller } from '../../rig/calls.ts'
import { compile } from '../../rig/bundle.ts'
import { startNode, WITH_CHANNEL } from '../../rig/child.ts'
import type { WorkerConfig, Worker } from './worker.ts'

/** What is measured: a script that runs as several processes. */
export interface Subject {
  readonly name: string
  /** Path below `tools/bench/subjects/`, or the absolute path of a bundle. */
  readonly script: string
  readonly mode: string
}

export interface Environment {
  /** A directory on a real disk. */
  readonly directory: string
  /** Directory for the CPU profiles of all processes. Default: no profiles. */
  readonly profiles?: string | undefined
  /** Further options of Node.js for all processes. */
  readonly nodeFlags?: readonly string[]
}

/** A process of a cluster. */
export interface Server extends Pick<Caller<Worker>, 'call'> {
  /** Stops the process, and resolves when it has exited. */
  stop(): Promise<void>
  /** Ends the process with `kill -9`, and launches another one in its place. */
  relaunch(): Promise<Server>
}

const SUBJECTS = fileURLToPath(new URL('../subjects', import.meta.url))

export function launch(subject: Subject, config: WorkerConfig, environment: Environment): Server {
  const { profiles, nodeFlags = [] } = environment
  const script = resolve(SUBJECTS, subject.script)
  // Measure the published package, not the sources.
  const program = script.endsWith('.ts') ? compile(script, { rxraft: 'dist' }) : script
  // Every thread writes a profile into this folder. That of the main thread has a 0 before its last number.
  const folder = profiles === undefined ? undefined : join(profiles, `${subject.name}-${config.id}`)
  const profiling = folder === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${folder}`]
  const child = startNode(
    ['--expose-gc', ...nodeFlags, ...profiling, program, JSON.stringify(config)],
    WITH_CHANNEL,
  )
  const caller = new Caller<Worker>(child.process)
  return {
    call: (name, ...args) => caller.call(name, ...args),
    stop: async () => {
      if (child.process.connected) child.process.disconnect()
      await child.endWithin(5_000)
    },
    relaunch: async () => {
      await child.end()
      return launch(subject, config, environment)
    },
  }
}
