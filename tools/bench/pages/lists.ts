/** What the processes of the suite `pages` share. */

export type System = 'rxraft' | 'Socket.IO'

export interface Row {
  readonly user: number
  readonly title: string
  readonly version: number
}

export type List = [id: number, row: Row][]

/** Gives the first row in the list of a user a higher version. */
export interface Write {
  readonly user: number
  readonly version: number
}

const ROWS = 10

export const rowOf = ({ user, version }: Write, i = 0): List[number] => [
  user * ROWS + i,
  { user, title: `todo ${i}`, version: i === 0 ? version : 0 },
]

export const listOf = (write: Write): List => range(ROWS).map((i) => rowOf(write, i))

export const range = (length: number): number[] => Array.from({ length }, (_, i) => i)

/** Milliseconds on a clock that all processes of a host share. */
export const now = (): number => Number(process.hrtime.bigint()) / 1e6

export function cpuMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}
