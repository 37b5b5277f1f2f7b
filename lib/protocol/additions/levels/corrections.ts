/** What a seal costs and brings, for each level of `levels.ts`. The status, the dashboard and the metrics follow from this table. */

/** What a cluster must use for a correction to concern it. */
export type Use = 'sqlite' | 'libsql' | 'schedules'

/** A wrong result that a level corrects. */
export interface Correction {
  /** Stays the same between releases. */
  readonly name: string
  readonly level: number
  /** What holds from that level on, as a clause. */
  readonly text: string
}

interface LevelRow {
  /** The last release that lacks the level. */
  readonly keepsOut: string
  /** Leaves out what only saves time or space, and what seals the cluster by itself. */
  readonly corrections: readonly (readonly [name: string, use: Use, text: string])[]
}

const ROWS: Readonly<Partial<Record<number, LevelRow>>> = {
  1: {
    keepsOut: '0.2',
    corrections: [['sql-clock', 'sqlite', 'SQL gets the time and random numbers from the log']],
  },
  2: {
    keepsOut: '0.2 with replicas',
    corrections: [
      ['sql-rowids', 'sqlite', 'a command cannot make servers differ by a random rowid'],
    ],
  },
  3: {
    keepsOut: '0.3',
    corrections: [
      ['sql-names', 'sqlite', 'a command cannot make servers differ by fsdir or dbstat'],
    ],
  },
  4: { keepsOut: '0.4', corrections: [] },
  5: {
    keepsOut: '0.5',
    corrections: [
      [
        'libsql-calls',
        'libsql',
        "a command cannot make servers differ by random(*) or a stored 'now'",
      ],
    ],
  },
  6: {
    keepsOut: '0.6',
    corrections: [
      ['delayed-firings', 'schedules', 'a schedule with a delay loses no firing'],
      [
        'missed-firings',
        'schedules',
        'the option "missed" also covers paused queues and stopped workers',
      ],
    ],
  },
  7: { keepsOut: '0.7', corrections: [] },
  8: { keepsOut: '0.9', corrections: [] },
}

/** The last release that cannot run in a cluster of this level. */
export const keptOutBy = (level: number): string | undefined => ROWS[level]?.keepsOut

/** The corrections that a cluster of this level lacks, lowest level first. */
export const correctionsAbove = (level: number, isUsed: (use: Use) => boolean): Correction[] =>
  Object.entries(ROWS).flatMap(([key, row]) =>
    row!.corrections
      .filter(([, use]) => Number(key) > level && isUsed(use))
      .map(([name, , text]) => ({ name, level: Number(key), text })),
  )
