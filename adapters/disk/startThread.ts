// Every thread of the adapters starts here, so that none ends the process or changes its output.
import type { Readable, Writable } from 'node:stream'
import type { ResourceLimits, Worker, WorkerOptions } from 'node:worker_threads'
import { callHere } from './calls.ts'

const MIB = 2 ** 20

/** A thread takes about 100 MiB of addresses, and several may start at once. */
const ROOM_FOR_THREAD = 384 * MIB

/** By default, V8 reserves 512 MiB for the compiled code of each thread. */
const CODE_MIB = { helper: 16, application: 64 }

function numberIn(path: string, pattern: RegExp): number {
  const bytes = callHere('readFile', [path]) as Buffer | undefined
  return Number(pattern.exec(bytes?.toString() ?? '')?.[1])
}

/** The bytes that `ulimit -v` leaves this process. Only Linux tells. */
function freeAddresses(): number {
  const limit = numberIn('/proc/self/limits', /^Max address space +(\d+)/m)
  if (Number.isNaN(limit)) return Infinity
  return limit - 1024 * (numberIn('/proc/self/status', /^VmSize:\s+(\d+)/m) || 0)
}

/** V8 aborts the process if it finds no addresses for a new thread. */
export const hasRoomForThread = (): boolean => freeAddresses() >= ROOM_FOR_THREAD

const start = (program: string, options: WorkerOptions): Worker =>
  new (process.getBuiltinModule('node:worker_threads').Worker)(program, { ...options, eval: true })

/** Starts a thread that runs none of the application's code, and prints nothing. */
export const startHelper = (program: string, options: WorkerOptions): Worker =>
  start(program, {
    // The application's loaders and agents would run again in the thread.
    execArgv: [],
    env: {},
    stdout: true,
    stderr: true,
    ...options,
    resourceLimits: { ...options.resourceLimits, codeRangeSizeMb: CODE_MIB.helper },
  })

/** Starts a thread for a module of the application, with its flags, its variables and its output. */
export function startForApplication(
  program: string,
  workerData: unknown,
  limits?: ResourceLimits,
): Worker {
  const worker = start(program, {
    workerData,
    argv: process.argv.slice(2),
    resourceLimits: {
      ...(freeAddresses() < Infinity && { codeRangeSizeMb: CODE_MIB.application }),
      ...limits,
    },
  })
  // With the options `stdout` and `stderr`, reading would keep the process alive.
  forward(worker.stdout, process.stdout)
  forward(worker.stderr, process.stderr)
  return worker
}

/** A pipe makes every failed write to its target an uncaught error, also those that `console` would ignore. */
function forward(source: Readable | null, target: Writable): void {
  const ignoreFailure = (error: unknown): void => {
    if (error && target.listenerCount('error') === 0) target.once('error', () => {})
  }
  source?.unpipe(target)
  source?.on('data', (chunk) => target.write(chunk, ignoreFailure)).resume()
}
