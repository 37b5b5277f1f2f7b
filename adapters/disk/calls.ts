// `level()` also runs in browsers, whose bundlers must see no import of Node.js.

/** A function of `node:fs` that has a twin with the ending `Sync`. */
export type CallName =
  | 'chmod'
  | 'close'
  | 'copyFile'
  | 'fdatasync'
  | 'fstat'
  | 'fsync'
  | 'ftruncate'
  | 'mkdir'
  | 'open'
  | 'read'
  | 'readdir'
  | 'readFile'
  | 'readlink'
  | 'realpath'
  | 'rename'
  | 'rm'
  | 'rmdir'
  | 'stat'
  | 'statfs'
  | 'unlink'
  | 'write'
  | 'writeFile'

export type Done<T = never> = (error: Error | null, result: T) => void

/** Runs calls of `node:fs` away from the main thread. Results are plain data, without methods. */
export interface Caller {
  call<T>(name: CallName, args: readonly unknown[], done: Done<T>): void
  /** Runs before all later calls, and reports nothing. */
  tell(name: CallName, args: readonly unknown[]): void
}

export const ask = <T = void>(caller: Caller, name: CallName, ...args: unknown[]): Promise<T> =>
  new Promise((resolve, reject) =>
    caller.call<T>(name, args, (error, result) => (error ? reject(error) : resolve(result))),
  )

type Call = ((...args: unknown[]) => unknown) & { readonly native?: Call }

/** Only the native `realpath` resolves the network drives of Windows. */
function functionOf(name: string): Call {
  const found = Reflect.get(process.getBuiltinModule('node:fs'), name) as Call
  return found.native ?? found
}

/** Blocks this thread. Returns `undefined` after an error. */
export function callHere(name: CallName, args: readonly unknown[]): unknown {
  try {
    return functionOf(`${name}Sync`)(...args)
  } catch {
    return undefined
  }
}

/** The thread pool of Node.js, which the application shares. */
export const pool: Caller = {
  call(name, args, done) {
    try {
      functionOf(name)(...args, done)
    } catch (error) {
      queueMicrotask(() => done(error as Error, undefined as never))
    }
  },
  // The pool keeps no order.
  tell: callHere,
}
