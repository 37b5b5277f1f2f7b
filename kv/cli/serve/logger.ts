import {
  LOG_LEVELS,
  toRecord,
  type LogLevel,
  type LogRecord,
} from '../../../extensions/admin/monitoring/logLine.ts'
import { printable, printableJson } from '../../../extensions/admin/printable.ts'
import type { ServerLine } from '../../serve.ts'

export const LOG_FORMATS = ['text', 'json'] as const

export interface LogFlags {
  readonly id: string
  readonly logFormat: (typeof LOG_FORMATS)[number]
  readonly logLevel: LogLevel
}

/** Creates a function that writes a server's log. A line without a term gets the last known one. */
export function createLogger(
  { id, logFormat, logLevel }: LogFlags,
  write: (text: string) => void,
): (line: ServerLine) => void {
  let term = 0
  let server = id
  return (line) => {
    term = line.term ?? term
    server = line.server ?? server
    const record = toRecord(server, { ...line, term })
    if (LOG_LEVELS.indexOf(record.level) < LOG_LEVELS.indexOf(logLevel)) return
    write(`${logFormat === 'json' ? printableJson(JSON.stringify(record)) : formatText(record)}\n`)
  }
}

/** Begins with the time and ends in `ID: MESSAGE`. */
const formatText = ({ time, level, server, term, event, message }: LogRecord): string =>
  printable(`${time} ${level.padEnd(5)} term=${term} event=${event} ${server}: ${message}`)
