// How the thread loads the application's module, and what to say if it cannot.
import { pathToFileURL } from 'node:url'
import { otherRuntime } from '../../../adapters/runtime.ts'
import { ConfigError, messageOf } from '../../../lib/protocol/errors.ts'

/** Deno and Bun do not tell a blocked caller that the thread has died, so a call would wait for ever. */
export function checkRuntime(runtime = otherRuntime()): void {
  if (runtime === undefined) return
  throw new ConfigError(
    'the runtime of startThread',
    runtime,
    `Node.js. On ${runtime}, call replica() of rxraft/replica with the options of exposeReplica`,
  )
}

export function urlOf(module: URL | string): string {
  if (typeof module === 'string' && module !== '')
    return module.startsWith('file:') ? module : pathToFileURL(module).href
  if ((module as URL | undefined)?.protocol === 'file:') return (module as URL).href
  throw new ConfigError('module', module, "a file, such as new URL('./node.js', import.meta.url)")
}

/** The program of the thread. It is text, so that it survives the bundling of an application. */
export function programFor(url: string): string {
  const tsx = tsxFor(url)
  const ready = tsx
    ? `import(${JSON.stringify(tsx)}).then((it) => it.register())`
    : 'Promise.resolve()'
  return `globalThis[Symbol.for('rxraft.awaitsReplica')] = true
${ready}.then(() => import(${JSON.stringify(url)})).catch((error) => setImmediate(() => { throw error }))`
}

/** Before Node.js 22.14, tsx registers itself in the main thread alone. Returns the URL of its API, if the thread needs that. */
function tsxFor(url: string): string | undefined {
  if ('isInternalThread' in process.getBuiltinModule('node:worker_threads')) return undefined
  const flags = [...process.execArgv, ...(process.env['NODE_OPTIONS']?.split(' ') ?? [])]
  const loader = flags.find((it) => /^file:.*\/tsx\/dist\//.test(it))
  if (!loader && !flags.some((it) => /^(--import=)?tsx(\/esm)?$/.test(it))) return undefined
  const { resolve } = process.getBuiltinModule('node:module').createRequire(loader ?? url)
  return pathToFileURL(resolve('tsx/esm/api').replace(/\.cjs$/, '.mjs')).href
}

const NOT_FOUND =
  'a file that exists, with all that it imports. After tsc its name ends in .js, and a bundler needs it as an entry point of its own'
const NOT_COMPILED =
  'JavaScript, or TypeScript that this Node.js can load: compile it, or start with node --import tsx'

const REMEDIES: Readonly<Record<string, string>> = {
  ERR_MODULE_NOT_FOUND: NOT_FOUND,
  MODULE_NOT_FOUND: NOT_FOUND,
  ERR_UNSUPPORTED_DIR_IMPORT: NOT_FOUND,
  ERR_UNKNOWN_FILE_EXTENSION: NOT_COMPILED,
  ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX: NOT_COMPILED,
  ERR_UNSUPPORTED_NODE_MODULES_TYPE_STRIPPING: NOT_COMPILED,
}

/** The thread has ended before it had a replica. An error of the module's own code stays as it is. */
export function startError(url: string, cause: unknown): Error {
  if (cause === undefined)
    return new ConfigError('module', url, 'one that calls exposeReplica() of rxraft/thread')
  const remedy = REMEDIES[String(Reflect.get(Object(cause) as object, 'code'))]
  if (remedy === undefined) return cause as Error
  return Object.assign(new ConfigError('module', url, `${remedy} (${messageOf(cause)})`), { cause })
}
