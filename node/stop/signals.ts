import type { Subscription } from 'rxjs'
import type { RaftOptions } from '../../lib/options/options.ts'
import { isRaftError } from '../../lib/protocol/errors.ts'
import type { RaftNode } from '../../lib/types/node.ts'
import type { LongCalls } from '../calls/longCalls.ts'
import { stopMessages, stopSignals } from './stopRequests.ts'

/** Kubernetes kills a process 30 s after its signal. */
const STOP_TIMEOUT_MS = 25_000

/** After pm2's message or the last chunk of a backup, the application has so long for its own cleanup once the nodes have stopped. */
const CLEANUP_MS = 5_000

const NO_SIGNALS =
  'handleSignals does nothing in a worker thread, because only the main thread gets signals. ' +
  'Remove it and let the main thread ask for the stop, or use startThread of rxraft/thread there'

const isInWorkerThread = (): boolean =>
  globalThis.process?.getBuiltinModule?.('node:worker_threads')?.isMainThread === false

/** What ends each running node with `handleSignals`. The process exits after the last one. */
const endings = new Set<() => Promise<void>>()
let isExiting = false
let hasBackupToStore = false
let messages: Subscription | undefined

/** Carries out the option `handleSignals`, from this call to the end of the node. */
export function listenForSignals<C, R, Q, A, S>(
  node: RaftNode<C, R, Q, A, S>,
  handleSignals: NonNullable<RaftOptions<S, C, R>['handleSignals']>,
  calls: Pick<LongCalls, 'hasJustDelivered'>,
): void {
  if (handleSignals === false) return
  if (isInWorkerThread()) node.tools.report('signals-in-thread', NO_SIGNALS)
  const end = async (): Promise<void> => {
    await (handleSignals === true ? node.stop({ timeout: STOP_TIMEOUT_MS }) : handleSignals(node))
    hasBackupToStore ||= calls.hasJustDelivered
  }
  if (endings.size === 0) {
    for (const signal of stopSignals()) globalThis.process?.on(signal, onSignal)
    messages = stopMessages().subscribe(() => endAll(exitWhenIdle))
  }
  endings.add(end)
  node.tools.ending$.subscribe(() => forget(end))
}

/** The listeners outlast the nodes during an exit, because a second signal must not cut it short. */
function forget(end: () => Promise<void>): void {
  endings.delete(end)
  if (endings.size > 0 || isExiting) return
  for (const signal of stopSignals()) globalThis.process?.off(signal, onSignal)
  messages?.unsubscribe()
}

const exitNow = (): void => globalThis.process.exit()

const onSignal = (): void => endAll(() => (hasBackupToStore ? exitAfterBackup() : exitNow()))

function exitAfterBackup(): void {
  // A top-level `await` that never settles would turn the exit code into 13.
  globalThis.process.once('beforeExit', exitNow)
  exitWhenIdle()
}

function exitWhenIdle(): void {
  globalThis.process.channel?.unref?.()
  // This timer keeps no process alive.
  AbortSignal.timeout(CLEANUP_MS).addEventListener('abort', exitNow)
}

/** The stop rejects calls that wait, as in a top-level `await node.ready()`. That must not cut the shutdown short. */
export function tolerateCancelledCalls(): void {
  globalThis.process?.off('uncaughtException', onUncaught)
  globalThis.process?.prependListener('uncaughtException', onUncaught)
}

function onUncaught(error: unknown): void {
  if (isCancelledByStop(error) || globalThis.process?.listenerCount('uncaughtException') > 1) return
  console.error(error)
  globalThis.process?.exit(1)
}

const isCancelledByStop = (error: unknown): boolean =>
  isRaftError(error) && error.code === 'stopped' && error.cause === undefined

function endAll(exit: () => void): void {
  if (isExiting) return
  isExiting = true
  tolerateCancelledCalls()
  void Promise.allSettled([...endings].map((end) => end())).then((results) => {
    for (const result of results) {
      if (result.status === 'fulfilled') continue
      console.error(result.reason)
      globalThis.process.exitCode = 1
    }
    exit()
  })
}
