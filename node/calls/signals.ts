import type { RaftOptions } from '../../lib/options/options.ts'
import type { RaftNode } from '../../lib/types/node.ts'

/** Windows never sends `SIGTERM`. It has `SIGBREAK` for Ctrl-Break, and `SIGHUP` before it ends the programs of a closed console. */
const stopSignals = (): readonly NodeJS.Signals[] =>
  globalThis.process?.platform === 'win32'
    ? ['SIGTERM', 'SIGINT', 'SIGBREAK', 'SIGHUP']
    : ['SIGTERM', 'SIGINT']

/** Kubernetes kills a process 30 s after its signal. */
const STOP_TIMEOUT_MS = 25_000

/** What ends each running node with `handleSignals`. The process exits after the last one. */
const endings = new Set<() => unknown>()
let isExiting = false

/** Carries out the option `handleSignals`, from this call to the end of the node. */
export function listenForSignals<C, R, Q, A, S>(
  node: RaftNode<C, R, Q, A, S>,
  handleSignals: NonNullable<RaftOptions<S, C, R>['handleSignals']>,
): void {
  if (handleSignals === false) return
  const end = (): unknown =>
    handleSignals === true ? node.stop({ timeout: STOP_TIMEOUT_MS }) : handleSignals(node)
  if (endings.size === 0)
    for (const signal of stopSignals()) globalThis.process?.on(signal, onSignal)
  endings.add(end)
  node.tools.ending$.subscribe(() => forget(end))
}

/** The listeners outlast the nodes during an exit, because a second signal must not cut it short. */
function forget(end: () => unknown): void {
  endings.delete(end)
  if (endings.size > 0 || isExiting) return
  for (const signal of stopSignals()) globalThis.process?.off(signal, onSignal)
}

function onSignal(): void {
  if (isExiting) return
  isExiting = true
  void Promise.allSettled([...endings].map(async (end) => await end())).then((results) => {
    for (const result of results) {
      if (result.status === 'fulfilled') continue
      console.error(result.reason)
      globalThis.process.exitCode = 1
    }
    globalThis.process.exit()
  })
}
