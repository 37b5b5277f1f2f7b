import type { NodeId, Notice, NoticeLevel, Term } from 'rxraft'
import { levelOf } from 'rxraft/internal'

/** Something that a server reports to its operator. Each notice of the library is one. */
export interface LogLine extends Pick<Notice, 'level' | 'summary'> {
  /** A stable name in kebab case. Logs show it as `event`. */
  readonly code: string
  readonly message: string
  /** The other server, if there is one. */
  readonly peer?: NodeId
  /** Missing while no node runs. */
  readonly term?: Term
}

export const logLine = (code: string, message: string): LogLine => ({ code, message })

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const

export type LogLevel = NoticeLevel

/** A line of the log, as `--log-format json` writes it. */
export interface LogRecord {
  readonly time: string
  readonly level: LogLevel
  readonly server: NodeId
  readonly term: Term
  readonly event: string
  readonly message: string
  readonly peer?: NodeId
}

/** Adds the time, the level and the server to a line. */
export const toRecord = (server: NodeId, line: LogLine): LogRecord => ({
  time: new Date().toISOString(),
  level: levelOf(line),
  server,
  term: line.term ?? 0,
  event: line.code,
  message: line.message,
  ...(line.peer !== undefined && { peer: line.peer }),
})

/** The text for responses over HTTP. Only the server's own log may quote the application's data. */
export const safeMessage = ({ message, summary }: Pick<Notice, 'message' | 'summary'>): string =>
  summary === undefined ? message : `${summary}. The log of this server says more`
