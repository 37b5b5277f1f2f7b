import { EXIT_FAILED, processIo } from './io.ts'
import { run } from './program.ts'

/** A part of their output is of no use, so a reader that leaves early is a failure. */
const WRITE_DATA = ['backup', 'export', 'debug', 'log', 'get', 'token']

/**
 * Runs the command line in this process, and resolves with the exit code. `file` is the path of
 * this program.
 */
export async function main(args: readonly string[], file: string): Promise<number> {
  // Servers keep running if nobody reads their output. Other commands end, as in `rxraft watch |
  // head`.
  const isServer = args[0] === 'serve' || args[0] === 'demo'
  process.stdout.on('error', ({ code, message }: NodeJS.ErrnoException) => {
    if (isServer) return
    if (code === 'EPIPE' && !WRITE_DATA.includes(args[0]!)) process.exit()
    processIo.err(`rxraft: the output is incomplete: ${message}\n`)
    process.exit(EXIT_FAILED)
  })
  process.stderr.on('error', () => undefined)
  // A server listens for `disconnect`, which would keep its process alive after its stop.
  process.channel?.unref()
  const exitCode = await run(args, processIo, file)
  processIo.sync?.()
  // The module of the application may have left a timer or a connection.
  if (args.some((arg) => /^--machine(=|$)/.test(arg)) && ['restore', 'verify'].includes(args[0]!)) {
    const flush = (stream: NodeJS.WriteStream) => new Promise((done) => stream.write('', done))
    await Promise.all([process.stdout, process.stderr].map(flush))
    process.exit(exitCode)
  }
  return exitCode
}
