import type { Worker } from 'node:worker_threads'
import { noop, takeUntil } from 'rxjs'
import { startForApplication } from '../../../adapters/disk/startThread.ts'
import { crash$ } from '../../../adapters/transport/tcp/crashes.ts'
import { optionCheck } from '../../../lib/options/optionCheck.ts'
import { assertOption } from '../../../lib/options/values.ts'
import { MAX_TIMER_MS } from '../../../lib/support/deadlines.ts'
import { heapLimit } from '../../../lib/support/memory.ts'
import { listenForSignals } from '../../../node/stop/signals.ts'
import { leavingOnSignal } from '../../replica/leave.ts'
import { supervisorFor } from '../../replica/sameHost/supervisor.ts'
import { Caller } from '../link/caller.ts'
import { Errors } from '../link/errors.ts'
import type { Facts, Setup } from '../link/shapes.ts'
import { callerWire, createPorts } from '../link/wire.ts'
import type { AnyMachine, ThreadOf, ThreadOptions } from '../types.ts'
import { createHandle, type Handle } from './createHandle.ts'
import { reportMemory } from './memory.ts'
import { checkRuntime, programFor, startError, urlOf } from './module.ts'

const HANG_TIMEOUT_MS = 10_000

/** A process that crashes waits so long for the thread to tell the peers. */
const CRASH_NOTICE_MS = 2_000

/** A second heap with V8's own limit for new objects would add much more to the process. */
const YOUNG_MIB = 24

/**
 * Runs a replica in a worker thread, so that a busy event loop does not slow the cluster. `module` calls `exposeReplica`.
 *
 * ```ts
 * const node = await startThread<typeof machine>(new URL('./node.js', import.meta.url), { handleSignals: true })
 * await node.ready()
 * ```
 *
 * Resolves and rejects as `replica()` does, and with `ConfigError` for a module that cannot be loaded, and on Deno and Bun.
 * Use the handle like a node. Its handlers run in the application. See docs/guide/processes.md#run-the-node-in-a-worker-thread.
 *
 * @param module A URL, or the path of a file.
 */
export async function startThread<M = AnyMachine>(
  module: URL | string,
  options: ThreadOptions = {},
): Promise<ThreadOf<M>> {
  checkRuntime()
  const url = urlOf(module)
  checkOptions(options)
  const { handleSignals, hangTimeout = HANG_TIMEOUT_MS, codec } = options
  const supervisor = supervisorFor(handleSignals)
  const worker = startForApplication(programFor(url), options.workerData, {
    maxOldGenerationSizeMb: Math.floor(heapLimit() / 2 ** 20),
    maxYoungGenerationSizeMb: YOUNG_MIB,
    ...options.resourceLimits,
  })
  const [own, other] = createPorts()
  const setup: Setup = {
    hangTimeout,
    hasCodec: codec !== undefined,
    mayRestart: supervisor.mayRestart,
    ownsOutput: ![process.stdout, process.stderr].some((it) => Object.hasOwn(it, 'write')),
  }
  worker.postMessage([other, setup], [other.frames, other.replies])
  const wire = callerWire(own)
  const caller = new Caller(wire, new Errors(options.errors))
  const handle = await new Promise<Handle>((resolve, reject) => {
    let started: Handle | undefined
    const next = (facts: Facts): void => {
      resolve((started = createHandle(caller, facts, codec)))
      reportMemory(started.life)
      crash$
        .pipe(takeUntil(started.life.ending$))
        .subscribe(() => caller.tellLast(CRASH_NOTICE_MS, 'onApplicationCrash'))
      setImmediate(() => caller.tell('resume'))
      const replica = () => started!.node
      listenForSignals(replica(), leavingOnSignal(handleSignals, replica), started)
      if (facts.sameHost)
        supervisor
          .follow(started.isStopping, replica())
          .pipe(takeUntil(started.life.ending$))
          .subscribe({ next: (event) => caller.tell('supervise', event), error: noop })
    }
    caller.open(['start'], { next, error: reject, complete: noop })
    onExit(worker, (thrown, code) => {
      wire.drain()
      const error = thrown && caller.errors.unpack(caller.errors.pack(thrown.error))
      if (started === undefined) return reject(startError(url, error))
      const cause = error ?? new Error(`the thread of the node has exited with the code ${code}`)
      started.life.onExit(cause, thrown !== undefined)
    })
  }).catch(async (error: unknown) => {
    await worker.terminate()
    throw error
  })
  return handle.node as unknown as ThreadOf<M>
}

/** By then the thread has let go of its files and ports. */
function onExit(
  worker: Worker,
  end: (thrown: { error: unknown } | undefined, code: number) => void,
) {
  let thrown: { error: unknown } | undefined
  worker.on('error', (error) => (thrown ??= { error })).on('exit', (code) => end(thrown, code))
}

const checkNames = /* @__PURE__ */ optionCheck(
  { startThread: 'handleSignals hangTimeout workerData resourceLimits errors codec strict' },
  {},
  { startThread: 'the options of the replica belong to exposeReplica' },
)

function checkOptions(options: ThreadOptions): void {
  checkNames('startThread', options)
  const { handleSignals = false, hangTimeout = HANG_TIMEOUT_MS, errors = [] } = options
  const isHandler = ['boolean', 'function'].includes(typeof handleSignals)
  assertOption('handleSignals', handleSignals, isHandler, 'true, false or a function')
  const isTime =
    typeof hangTimeout === 'number' && hangTimeout >= 100 && hangTimeout <= MAX_TIMER_MS
  assertOption('hangTimeout', hangTimeout, isTime, `from 100 to ${MAX_TIMER_MS} ms`)
  const areClasses = Array.isArray(errors) && errors.every((it) => typeof it === 'function')
  assertOption('errors', errors, areClasses, 'an array of classes')
}
