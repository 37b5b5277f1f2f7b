import { ConfigError } from '../protocol/errors.ts'

/** Calls back when signals abort. Adds one listener to each signal, because Node.js warns of more than ten. */
export class AbortSignals {
  readonly #callbacks = new WeakMap<AbortSignal, Map<symbol, () => void>>()

  /** Returns a function that removes the callback. */
  add(signal: AbortSignal, callback: () => void): () => void {
    const callbacks = this.#callbacks.get(signal) ?? this.#listen(signal)
    const key = Symbol()
    callbacks.set(key, callback)
    return () => callbacks.delete(key)
  }

  #listen(signal: AbortSignal): Map<symbol, () => void> {
    const callbacks = new Map<symbol, () => void>()
    this.#callbacks.set(signal, callbacks)
    signal.addEventListener(
      'abort',
      () => {
        for (const callback of callbacks.values()) callback()
      },
      { once: true },
    )
    return callbacks
  }
}

/** Throws the reason of an aborted signal, and `ConfigError` for a value that is not an `AbortSignal`. */
export function checkSignal(signal: AbortSignal | undefined): void {
  if (signal === undefined) return
  if (typeof (signal as Partial<AbortSignal> | null)?.addEventListener !== 'function') {
    throw new ConfigError('signal', signal, 'an AbortSignal, such as `controller.signal`')
  }
  signal.throwIfAborted()
}
