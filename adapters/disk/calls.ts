// `level()` also runs in browsers, whose bundlers must see no import of Node.js.

/** A function of `node:fs` that has a twin with the ending `Sync`. */
export type CallName =
  | 'chmod'
  | 'close'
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

export type Done<T = never> = (error: Error | null, result: T) => void

/** A write of `text` to a file, which follows a call if that has returned `after`. It reports nothing. */
export interface FollowUp {
  readonly fd: number
  readonly text: string
  /** The offset in the file. Default: 0. */
  readonly at?: number | undefined
  readonly after?: number
}

/** Runs calls of `node:fs` away from the main thread. Results are plain data, without methods. */
export interface Caller {
  /** `followUp` runs before all later calls. */
  call<T>(name: CallName, args: readonly unknown[], done: Done<T>, followUp?: FollowUp): void
}

/** A log has every command in plain text, so no file is created for other users to read. */
export const PRIVATE_FILE = 0o600

const privately = (name: CallName, args: readonly unknown[]): readonly unknown[] =>
  name === 'open' ? [args[0], args[1], PRIVATE_FILE] : args

export const ask = <T = void>(caller: Caller, name: CallName, ...args: unknown[]): Promise<T> =>
  new Promise((resolve, reject) =>
    caller.call<T>(name, privately(name, args), (error, result) =>
      error ? reject(error) : resolve(result),
    ),
  )

/** Node.js 20 aborts if it reads a file as UTF-8 and cannot close it, so this reads bytes. */
export const readText = async (caller: Caller, path: string): Promise<string> =>
  Buffer.from(await ask<Uint8Array>(caller, 'readFile', path)).toString()

/** Browsers have none. */
export const hasFiles = (): boolean =>
  (globalThis as { process?: Partial<NodeJS.Process> }).process?.getBuiltinModule !== undefined

/** Opens a file for writes in place, and creates it if it is missing. */
export function openInPlace(caller: Caller, path: string): Promise<number> {
  const { O_WRONLY, O_CREAT } = process.getBuiltinModule('node:fs').constants
  return ask(caller, 'open', path, O_WRONLY | O_CREAT)
}

export const codeOf = (error: unknown): string =>
  String((error as NodeJS.ErrnoException | undefined)?.code)

export const isNoSuchFile = (error: unknown): boolean => codeOf(error) === 'ENOENT'

/** Whether the system says that there is no such file. Never rejects. */
export const isMissing = (caller: Caller, path: string): Promise<boolean> =>
  ask(caller, 'stat', path).then(() => false, isNoSuchFile)

/** Device and inode: equal for all paths of one file. */
export const identify = (caller: Caller, path: string): Promise<string> =>
  ask<{ dev: bigint; ino: bigint }>(caller, 'stat', path, { bigint: true }).then(
    ({ dev, ino }) => `${dev}:${ino}`,
  )

type Call = ((...args: unknown[]) => unknown) & { readonly native?: Call }

let fs: object | undefined

/** Only the native `realpath` resolves the network drives of Windows. */
function functionOf(name: string): Call {
  const found = Reflect.get((fs ??= process.getBuiltinModule('node:fs')), name) as Call
  return found.native ?? found
}

/** Blocks this thread. For code that browsers load too, and that cannot wait. */
export const askHere = <T = void>(name: CallName, ...args: unknown[]): T =>
  functionOf(`${name}Sync`)(...privately(name, args)) as T

/** The same, but returns `undefined` after an error. */
export function callHere(name: CallName, args: readonly unknown[]): unknown {
  try {
    return askHere(name, ...args)
  } catch {
    return undefined
  }
}

/** Blocks this thread, and throws what the call throws. For `ask`, which turns that into a rejection. */
export const thisThread: Caller = {
  call: (name, args, done) => done(null, askHere(name, ...args)),
}

/** The thread pool of Node.js, which the application shares. */
export const pool: Caller = {
  call<T>(name: CallName, args: readonly unknown[], done: Done<T>, followUp?: FollowUp) {
    try {
      functionOf(name)(...args, (error: Error | null, result: T) => {
        // The pool keeps no order.
        if (followUp && !error && result === followUp.after)
          callHere('write', [followUp.fd, followUp.text, followUp.at ?? 0])
        done(error, result)
      })
    } catch (error) {
      queueMicrotask(() => done(error as Error, undefined as never))
    }
  },
}
