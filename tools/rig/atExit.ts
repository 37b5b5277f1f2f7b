const SIGNALS = ['SIGINT', 'SIGTERM'] as const

const actions = new Set<() => void>()

/** Runs `action` when this process exits or a signal ends it. The returned function cancels that. */
export function atExit(action: () => void): () => void {
  if (actions.size === 0) listen('prependListener')
  actions.add(action)
  return () => {
    if (actions.delete(action) && actions.size === 0) listen('off')
  }
}

function listen(method: 'prependListener' | 'off'): void {
  const emitter: NodeJS.EventEmitter = process
  emitter[method]('exit', runAll)
  for (const signal of SIGNALS) emitter[method](signal, onSignal)
}

function runAll(): void {
  for (const action of actions) action()
}

function onSignal(signal: NodeJS.Signals): void {
  // A program with its own handler decides when it exits.
  if (process.listenerCount(signal) > 1) return
  runAll()
  listen('off')
  process.kill(process.pid, signal)
}
