import { readFileSync } from 'node:fs'

/** The calls that change a disk. `create` is an `open` that makes its file. */
export const CHANGES = [
  'create',
  'write',
  'truncate',
  'sync',
  'mkdir',
  'rename',
  'link',
  'remove',
] as const

export type CallName =
  (typeof CHANGES)[number] | 'open' | 'read' | 'stat' | 'statfs' | 'list' | 'close'

/** A call of the system, as shim.c writes it down. */
export interface Call {
  readonly type: 'call'
  readonly name: CallName
  /** The name and the kind of file. For SQLite, also the place in its code. */
  readonly site: string
  readonly thread: 'main' | 'worker' | 'pool'
  /** Begins with `own` or `peer`, or with `/` for a file of the system. */
  readonly path: string
  readonly to: string
  readonly fd: number
  readonly result: number
  /** The position of a write, or the length after `truncate`. */
  readonly offset: number
  readonly truncates: 0 | 1
  readonly isDurable: 0 | 1
  readonly hex: string
}

/** What the application did between the calls. */
export interface Mark {
  readonly type: 'step' | 'sent' | 'acknowledged'
  readonly name: string
}

export type Journal = readonly (Call | Mark)[]

export const readJournal = (path: string): Journal =>
  readFileSync(path, 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as Call | Mark)

export const marksOf = (journal: Journal, type: Mark['type']): string[] =>
  journal.filter((line) => line.type === type).map(({ name }) => name)

/** The keys of the commands so far. */
export interface Keys {
  readonly sent: readonly string[]
  readonly acknowledged: readonly string[]
}

export const keysOf = (journal: Journal): Keys => ({
  sent: marksOf(journal, 'sent'),
  acknowledged: marksOf(journal, 'acknowledged'),
})
