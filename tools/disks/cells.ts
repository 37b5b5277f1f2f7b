import type { ChapterName, Step } from './chapters.ts'
import {
  DAMAGES,
  DIRECTORY_DAMAGES,
  FILES,
  PAGE_DAMAGES,
  type FileName,
  type FileRow,
} from './damages.ts'
import type { Injection } from './disk.ts'
import { HANDLINGS } from './handlings.ts'
import type { Crash } from './image.ts'
import type { MachineName } from './machines.ts'
import { SHARED_DAMAGES } from './sharedDamages.ts'

/** Where a cell runs. */
export interface Place {
  /** Has the recordings and the histories. */
  readonly root: string
  readonly home: string
  /** No other cell uses them, so that an address in a copied log reaches nobody. */
  readonly addresses: readonly string[]
}

export interface OfChapter {
  readonly machine: MachineName
  readonly chapter: ChapterName
}

export interface OfHistory {
  readonly machine: MachineName
  readonly size: 1 | 3
}

export interface CallCell extends OfChapter, Injection {
  readonly kind: 'call'
  readonly name: string
  readonly step: Step
}

export interface CrashCell extends OfChapter {
  readonly kind: 'crash'
  readonly name: string
  readonly crash: Crash
  /** The first line of the recording that does not happen. */
  readonly line: number
}

export interface FileCell extends OfHistory {
  readonly kind: 'file'
  readonly name: string
  readonly who: (typeof SITUATIONS)[number][0]
  readonly when: (typeof SITUATIONS)[number][1]
  /** A cell without a file changes the directory, or shows that its situation works without damage. */
  readonly file?: FileName
  readonly damage: string
}

export interface SharedCell {
  readonly kind: 'shared'
  readonly name: string
  readonly machine: MachineName
  readonly who: (typeof SHARED_SITUATIONS)[number][0]
  readonly when: (typeof SHARED_SITUATIONS)[number][1]
  /** A row of `SHARED_DAMAGES`. */
  readonly damage: string
}

export type Cell = CallCell | CrashCell | FileCell | SharedCell

export const recordingOf = (root: string, of: { machine: string; chapter: string }): string =>
  `${root}/${of.machine}-${of.chapter}`

export const historyOf = (root: string, { machine, size }: OfHistory): string =>
  `${root}/${machine}-${size}`

/** Whose file is damaged, and when. With `crashed`, only the two that crash have the last writes. */
const SITUATIONS = [
  ['follower', 'stopped'],
  ['leader', 'stopped'],
  ['follower', 'running'],
  ['leader', 'running'],
  ['follower', 'crashed'],
  ['alone', 'stopped'],
  ['alone', 'running'],
  ['two', 'stopped'],
  ['two', 'crashed'],
] as const

export function fileCells(machine: MachineName): FileCell[] {
  return SITUATIONS.flatMap(([who, when]) => {
    const cellOf = (damage: string, file?: FileName): FileCell => {
      const name = `${machine} ${who} ${when} ${file ?? (damage === 'none' ? 'control' : 'directory')} ${damage}`
      const size = who === 'alone' ? 1 : 3
      return { kind: 'file', name, machine, size, who, when, damage, ...(file && { file }) }
    }
    const cellsOf = (file: FileName): FileCell[] => {
      const { only = machine, exists, without = [] }: FileRow = FILES[file]
      if (only !== machine || exists === (when === 'stopped' ? 'running' : 'stopped')) return []
      const hasPages = file === 'app.db' && who === 'leader' && when === 'stopped'
      return Object.keys({ ...DAMAGES, ...(hasPages && PAGE_DAMAGES) })
        .filter((damage) => !without.includes(damage))
        .map((damage) => cellOf(damage, file))
    }
    const handlings = Object.keys(HANDLINGS).filter(
      (name) => who !== 'leader' && (when !== 'running' || HANDLINGS[name]!.alsoWhileRunning),
    )
    const wholes = ['none', ...Object.keys(DIRECTORY_DAMAGES), ...handlings].map((damage) =>
      cellOf(damage),
    )
    return [...wholes, ...(Object.keys(FILES) as FileName[]).flatMap(cellsOf)]
  })
}

/** Whose place in a shared directory is damaged, and when. After a stop of all, `further` has the only vote. */
const SHARED_SITUATIONS = [
  ['first', 'running'],
  ['further', 'running'],
  ['first', 'crashed'],
  ['further', 'crashed'],
  ['first', 'stopped'],
  ['further', 'stopped'],
  ['two', 'crashed'],
] as const

export const sharedCells = (machine: MachineName): SharedCell[] =>
  SHARED_SITUATIONS.flatMap(([who, when]) =>
    Object.entries(SHARED_DAMAGES)
      .filter(([, { machines = ['table'] }]) => machines.includes(machine))
      .filter(([, { isOfAll }]) => !isOfAll || (who === 'further' && when !== 'stopped'))
      .map(([damage]) => {
        const name = `${machine} sameHost ${who} ${when} ${damage}`
        return { kind: 'shared', name, machine, who, when, damage }
      }),
  )
