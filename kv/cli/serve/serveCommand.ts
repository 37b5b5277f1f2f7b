import type { Command } from 'commander'
import { fromEvent, merge, ReplaySubject } from 'rxjs'
import { logLine } from '../../../extensions/admin/monitoring/logLine.ts'
import { serve } from '../../serve.ts'
import { addConfiguration } from './configuration.ts'
import { withoutLinks } from '../../../cli/directory/withoutLinks.ts'
import type { Io } from '../../../cli/io.ts'
import { createLogger } from './logger.ts'
import { reportError } from '../../../cli/reportError.ts'
import { stopSignal$ } from '../../../cli/signals.ts'

const SOURCES = `
Each option can also be a variable (RXRAFT_MAX_VALUE) or a key of the --config file (max-value).
A flag wins over a variable, and a variable over the file.`

export function addServeCommand(program: Command, io: Io, exit: (code: number) => void): void {
  const command = program.command('serve').description('run one server of the key-value store')
  const readConfiguration = addConfiguration(command)
  command.addHelpText('after', SOURCES).action(async () => {
    const { flags, options, warnings } = await readConfiguration()
    const log = createLogger({ ...flags, id: options.id }, io.err)
    for (const warning of warnings) log(logLine('unknown-variable', warning))
    try {
      const data = withoutLinks(options.data)
      await serve({ ...options, data, stop$: stopSignals() }).forEach(log)
      // Only for a node is this code a mistake.
      log({ ...logLine('stopped', 'stopped'), level: 'info' })
    } catch (error) {
      let report = ''
      const code = reportError(error, { ...io, err: (text) => (report += text) })
      const isJson = flags.logFormat === 'json'
      log(logLine('failed', isJson ? report.trim() : `stops with exit code ${code}`))
      // Supervisors read the error code at the start of the last line of text.
      if (!isJson) io.err(report)
      exit(code)
    }
  })
}

/** Emits on a signal to stop, and when the parent process closes its channel. */
function stopSignals() {
  // Servers outlive their terminal, except on Windows. Without this listener Node.js exits on SIGHUP,
  // even under `nohup`.
  process.on('SIGHUP', () => undefined)
  // The listeners stay: a signal may come before the node exists, and a second one must not kill
  // the process during its shutdown.
  const stop$ = new ReplaySubject<unknown>(1)
  merge(stopSignal$, fromEvent(process, 'disconnect')).subscribe(stop$)
  return stop$
}
