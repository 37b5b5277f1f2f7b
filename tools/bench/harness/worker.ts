import { setTimeout as sleep } from 'node:timers/promises'
import { answerCalls } from '../../rig/calls.ts'
import { fail, type Load } from './load.ts'
import { Meter, type Measurement } from './meter.ts'

/** The identity of a process and its cluster. */
export interface WorkerConfig {
  readonly id: string
  readonly members: readonly { readonly id: string; readonly port: number }[]
  /** Whether the cluster runs already, and adds this server later. */
  readonly joins: boolean
  readonly directory: string
  /** A parameter of the subject's script, such as the method that submits commands. */
  readonly mode: string
}

/** A process that is ready for commands. */
export interface RunningSubject {
  readonly leads: boolean
  /** Submits commands until the meter stops. */
  readonly drive?: (load: Load, meter: Meter) => void
  /** Other actions that this script offers. */
  readonly actions?: Readonly<Record<string, (argument: unknown) => unknown>>
}

/** Memory of a process after garbage collection, in bytes. */
export interface Memory {
  readonly rss: number
  readonly heapUsed: number
  /** Memory outside of the heap, mostly array buffers. */
  readonly external: number
}

/** The functions that each process of a cluster serves. */
export interface Worker {
  /** Joins the cluster, and resolves whether this server leads. */
  readonly start: () => Promise<boolean>
  readonly drive: (load: Load) => void
  readonly begin: () => void
  readonly end: () => Measurement
  /** Submits no more commands, and waits for the last results. */
  readonly rest: () => Promise<void>
  readonly memory: () => Memory
  readonly act: (name: string, argument?: unknown) => unknown
}

const DRAIN_MS = 200

/** Runs one process of a cluster until its parent disconnects. */
export function runWorker(start: (config: WorkerConfig) => Promise<RunningSubject>): void {
  const config = JSON.parse(process.argv[2]!) as WorkerConfig
  // Node writes CPU profiles only on an orderly exit.
  process.once('disconnect', () => process.exit())
  let member: RunningSubject
  let meter = new Meter()
  answerCalls<Worker>({
    start: async () => (member = await start(config)).leads,
    drive: (load) => {
      meter = new Meter()
      member.drive?.(load, meter)
    },
    begin: () => meter.begin(),
    end: () => meter.end(),
    rest: async () => {
      meter.stop()
      await sleep(DRAIN_MS)
    },
    memory,
    act: (name, argument) => {
      const act = member.actions?.[name]
      if (act === undefined) throw new Error(`this subject has no action "${name}"`)
      return act(argument)
    },
  })
  process.on('unhandledRejection', fail)
}

function memory(): Memory {
  // Some objects that the first collection finds unreachable are freed by the second.
  for (let i = 0; i < 2; i++) globalThis.gc?.()
  const { rss, heapUsed, external } = process.memoryUsage()
  return { rss, heapUsed, external }
}
