// Runs handlers in the worker threads of the package tinypool.

import type { Tinypool } from 'tinypool'
import {
  concatMap,
  defer,
  finalize,
  from,
  NEVER,
  share,
  takeUntil,
  type Observable,
  type ObservableInput,
} from 'rxjs'
import { ConfigError } from 'rxraft'
import { runtime } from '../ambient.ts'
import { expecting } from '../checks.ts'
import { JobFailed, RetryLater } from '../errors.ts'
import { UnfitResult, type Job } from './attempt.ts'
import { warnOnce } from './options.ts'
import { buffersIn, restoreMarked, THREAD_VALUES, type Marked } from './threadValues.ts'

/** In a variable, so that bundlers leave the optional package alone. */
const POOL_PACKAGE = 'tinypool'
/** Milliseconds after which a thread without a job ends. */
const IDLE_TIMEOUT = 60_000

/** What each thread runs. It is text, so that it survives the bundling of an application. Cloning alone would drop `code`. */
const THREAD_SOURCE = `
const FIELDS = ['name', 'message', 'stack', 'code', 'delay']
const describe = (error, depth) => Object(error) !== error ? { message: String(error) } : {
  ...Object.fromEntries(FIELDS.map((name) => [name, error[name]]).filter(([, it]) => /string|number/.test(typeof it))),
  ...(depth > 0 && error.cause !== undefined && { cause: describe(error.cause, depth - 1) }),
  ...(depth > 0 && Array.isArray(error.errors) && { errors: error.errors.slice(0, 4).map((it) => describe(it, depth - 1)) }),
}
${THREAD_VALUES}
// The pool notices an uncaught error, but not an exit.
const { exit } = process
process.on('uncaughtExceptionMonitor', () => {
  if (process.listenerCount('uncaughtException') === 0) process.exit = exit
})
process.exit = (code = 0) => {
  const error = new Error('the handler called process.exit(' + code + ')')
  queueMicrotask(() => { throw error })
  throw error
}
export default async ({ href, job, buffers, port }) => {
  const { default: exported } = await import(href)
  const handle = exported?.default ?? exported
  if (job === undefined) return typeof handle
  const progress = (value) => port.postMessage(sendable('progress', value))
  for (const bytes of buffers) Object.setPrototypeOf(bytes, Buffer.prototype)
  try {
    const result = await lastOf(await handle({ ...job, progress, signal: new AbortController().signal }))
    try { port.postMessage(sendable('result', result)) } catch (error) { port.postMessage({ unfit: String(error) }) }
  } catch (error) {
    port.postMessage({ error: describe(error, 4) })
  } finally {
    port.close()
  }
  // A thread that is dying must not get another job.
  await new Promise(setImmediate)
}`

interface Thrown {
  readonly code?: unknown
  readonly delay?: number
}

type Outcome =
  { readonly result: unknown } | { readonly error: Thrown } | { readonly unfit: string }

export const checkModule = (module: unknown): void =>
  expecting(
    "a function, or the URL of a module, such as new URL('./resize.js', import.meta.url)",
    (url) => (url as URL | undefined)?.protocol === 'file:',
  )(module, 'work')

/** Takes no job before the module has loaded: a wrong path would fail them all. */
export const withThreads = <T, R, V>(
  module: URL,
  threads: number,
  until: ObservableInput<unknown> = NEVER,
  work: (handle: (job: Job<T>) => Promise<R>, until: ObservableInput<unknown>) => Observable<V>,
): Observable<V> =>
  defer(() => {
    const opened = openPool(module, threads)
    const until$ = from(until).pipe(share())
    const pool$ = from(opened).pipe(takeUntil(until$))
    return pool$.pipe(
      concatMap((pool) => work((job) => runInThread(pool, module, job) as Promise<R>, until$)),
      finalize(() => void opened.then((pool) => pool.destroy()).catch(() => undefined)),
    )
  })

async function openPool({ href }: URL, maxThreads: number): Promise<Tinypool> {
  const library = (await import(/* webpackIgnore: true */ /* @vite-ignore */ POOL_PACKAGE).catch(
    (error: unknown) => {
      throw new ConfigError(
        'the package tinypool',
        String(error),
        'installed for handlers in threads: npm install tinypool',
      )
    },
  )) as { Tinypool: typeof Tinypool }
  const pool = new library.Tinypool({
    filename: `data:text/javascript,${encodeURIComponent(THREAD_SOURCE)}`,
    minThreads: 0,
    maxThreads,
    idleTimeout: IDLE_TIMEOUT,
    // Timers and connections of the module go on between jobs.
    useAtomics: false,
  })
  pool.on('error', (error) =>
    warnOnce(`a thread of ${href} failed between two jobs: ${String(error)}`),
  )
  const found: unknown = await pool.run({ href }).catch(String)
  if (found === 'function') return pool
  await pool.destroy()
  throw new ConfigError(`the default export of ${href}`, found, 'a function that handles a job')
}

/** Settles only when the handler has ended. Aborting ends its thread. */
async function runInThread(
  pool: Tinypool,
  { href }: URL,
  { signal, progress, ...job }: Job<unknown>,
): Promise<unknown> {
  const { port1, port2: port } = new (runtime!.getBuiltinModule(
    'node:worker_threads',
  ).MessageChannel)()
  let outcome: Outcome | undefined
  let badProgress: { readonly error: unknown } | undefined
  port1.on('message', (message: (Outcome | { progress: unknown }) & Marked) => {
    try {
      restoreMarked(message)
      if ('progress' in message) progress(message.progress)
      else outcome = message
    } catch (error) {
      badProgress = { error }
    }
  })
  const closed = new Promise((resolve) => port1.once('close', resolve))
  try {
    await pool.run(
      { href, job, buffers: buffersIn(job.value), port },
      { signal, transferList: [port] },
    )
  } finally {
    // This has an effect only if no thread got the port.
    port.close()
    await closed
  }
  if (badProgress !== undefined) throw badProgress.error
  return resultOf(outcome!)
}

function resultOf(outcome: Outcome): unknown {
  if ('result' in outcome) return outcome.result
  if ('unfit' in outcome) return new UnfitResult(outcome.unfit)
  const { code, delay = 0 } = outcome.error
  const error =
    code === 'job-failed'
      ? new JobFailed('')
      : code === 'retry-later'
        ? new RetryLater(delay)
        : new Error()
  throw Object.defineProperties(error, Object.getOwnPropertyDescriptors(outcome.error))
}
