import { CommanderError } from 'commander'
import { ConfigError, messageOf, RaftError } from 'rxraft'
import { ClientError, HttpError } from '../extensions/admin/httpClient/httpRequest.ts'
import { formatConfigError } from '../kv/flags.ts'
import { EXIT_FAILED, EXIT_USAGE, EXIT_OK, EXIT_REMOVED, type Io } from './io.ts'
import { printable } from '../extensions/admin/printable.ts'
import { Removed } from '../kv/serve/membership/removal.ts'

/**
 * Prints why a command failed and what to do, and returns the exit code. Commander has already
 * printed its own errors.
 */
export function reportError(error: unknown, io: Io): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT_OK : EXIT_USAGE
  if (error instanceof ConfigError) {
    io.err(`error: ${printable(formatConfigError(error))}\n`)
    return EXIT_USAGE
  }
  io.err(`rxraft: ${printable(causeOf(error))}\n`)
  const advice = adviceFor(error)
  if (advice !== undefined) io.err(`${advice}\n`)
  return error instanceof Removed ? EXIT_REMOVED : EXIT_FAILED
}

/** Escapes what the user typed in an error of commander, which puts a suggestion on a line of its own. */
export function formatUsageError(text: string): string {
  const [, message = '', end = ''] = /^(.*?)((?:\n\(Did you mean [\w ,-]+\?\))?\n?)$/s.exec(text)!
  return printable(message) + end
}

function causeOf(error: unknown): string {
  // Supervisors read the code to see what stopped the server.
  if (error instanceof RaftError) return `${error.code}: ${messageOf(error)}`
  const { code, path } = error as NodeJS.ErrnoException
  return code === 'ENOENT' && path !== undefined ? `there is no ${path}` : messageOf(error)
}

function adviceFor(error: unknown): string | undefined {
  if (error instanceof ClientError && error.code === 'unreachable') {
    return "Start a server there, or name others with '--servers' or RXRAFT_SERVERS"
  }
  if (
    (error instanceof HttpError || error instanceof RaftError) &&
    error.code === 'upgrade-blocked'
  )
    return 'UpgradeBlocked: run this command again when the deploy is complete'
  const isLeaderless =
    error instanceof HttpError && error.status === 503 && LEADERLESS.includes(error.code)
  return isLeaderless ? 'Run `rxraft status` to see why' : undefined
}

/** Error codes of requests while there is no leader. */
const LEADERLESS = ['no-leader', 'not-leader']
