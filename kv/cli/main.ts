import { EXIT_FAILED, processIo } from './io.ts'
import { run } from './program.ts'

/**
 * Runs the command line in this process, and resolves with the exit code. `file` is the path of
 * this program.
 */
export function main(args: readonly string[], file: string): Promise<number> {
  // Servers keep running if nobody reads their output. Other commands end, as in `rxraft watch |
  // head`.
  const isServer = args[0] === 'serve' || args[0] === 'demo'
  process.stdout.on('error', ({ code, message }: NodeJS.ErrnoException) => {
    if (isServer) return
    // A part of a backup is of no use to anybody.
    if (code === 'EPIPE' && args[0] !== 'backup') process.exit()
    processIo.err(`rxraft: the output is incomplete: ${message}\n`)
    process.exit(EXIT_FAILED)
  })
  process.stderr.on('error', () => undefined)
  return run(args, processIo, file)
}
