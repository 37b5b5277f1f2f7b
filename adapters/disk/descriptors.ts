import { closeSync, openSync, readFileSync } from 'node:fs'
import { devNull } from 'node:os'
import { asyncScheduler, type SchedulerLike } from 'rxjs'
import { ConfigError } from '../../lib/protocol/errors.ts'
import { lackOf } from '../../lib/protocol/errors/lackOf.ts'
import { checkNames } from '../../lib/options/names.ts'

/** The assumed limit where the system does not tell it. macOS usually allows more. */
const DEFAULT_LIMIT = 4_096

/** Descriptors that unknown connections on the port for peers leave to the log and its snapshots. */
const RESERVED_FROM_UNKNOWN = 8

/** Milliseconds without a refusal after which the next one is reported again. */
const REPORT_INTERVAL_MS = 60_000

/**
 * The number of file descriptors that this process may have: `given`, or `ulimit -n`. Throws `ConfigError`.
 */
export function descriptorLimit(given?: number): number {
  if (given !== undefined) {
    if (typeof given === 'number' && given >= 1) return given
    throw new ConfigError('maxDescriptors', given, 'a number of file descriptors, such as 1024')
  }
  try {
    const limits = readFileSync('/proc/self/limits', 'utf8')
    const [, limit] = /^Max open files\s+(\d+|unlimited)/m.exec(limits) ?? []
    return limit === 'unlimited' ? Infinity : Number(limit ?? DEFAULT_LIMIT)
  } catch {
    return DEFAULT_LIMIT
  }
}

export interface DescriptorOptions {
  /**
   * File descriptors that this process may have. Default: its limit on Linux (`ulimit -n`), elsewhere 4,096.
   */
  readonly maxDescriptors?: number
  /** Called when clients are refused: once, and again after a minute without a refusal. */
  readonly report: (message: string) => void
  readonly scheduler?: SchedulerLike
}

/**
 * Returns a function that says whether a client that has just connected may stay. An eighth of the file
 * descriptors, 24 to 256, is reserved for the log, its snapshots and the other servers.
 *
 * Use it for HTTP servers of your own in the same process; `serveClients` and `serveWebSockets` do so
 * themselves. Throws `ConfigError`.
 *
 * ```ts
 * const mayStay = clientDescriptors({ report: console.warn })
 * server.on('connection', (socket) => mayStay() || socket.destroy())
 * ```
 */
export function clientDescriptors(options: DescriptorOptions): () => boolean {
  checkNames('clientDescriptors', options)
  const { maxDescriptors, report, scheduler = asyncScheduler } = options
  const limit = descriptorLimit(maxDescriptors)
  const reserved = Math.min(256, Math.max(24, Math.floor(limit / 8)))
  let lastRefusal = -Infinity
  return () => {
    if (lowestFree() < limit - reserved) return true
    const now = scheduler.now()
    if (now - lastRefusal > REPORT_INTERVAL_MS) {
      report(
        `clients are refused until others disconnect: this process may have ${limit} file descriptors ` +
          `(${maxDescriptors === undefined ? 'ulimit -n' : '`maxDescriptors`'}), and the last ${reserved} are reserved for the log and the other servers`,
      )
    }
    lastRefusal = now
    return false
  }
}

/** The same for the port for peers, where connections of unknown origin leave a few descriptors free. */
export function peerPortDescriptors(): () => boolean {
  const limit = descriptorLimit()
  return () => lowestFree() < limit - RESERVED_FROM_UNKNOWN
}

/**
 * Opens a file to find out whether descriptors are running out: the system always gives the lowest free one.
 * On Windows sockets are no descriptors, and there is no such limit.
 */
function lowestFree(): number {
  if (process.platform === 'win32') return 0
  try {
    const descriptor = openSync(devNull, 'r')
    closeSync(descriptor)
    return descriptor
  } catch (error) {
    return lackOf(error) === 'descriptors' ? Infinity : 0
  }
}
