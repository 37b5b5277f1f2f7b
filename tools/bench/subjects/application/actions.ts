/** What a process of an application does with its store, and how long that takes. */
import type { RunningSubject } from '../../harness/worker.ts'
import { NEIGHBOURS, type Neighbour } from './neighbours.ts'

export type Row = readonly [key: string, value: string]

export interface Store {
  write(key: string, value: string): Promise<unknown>
  /** Writes up to `ROWS_PER_CALL` rows at once. */
  writeAll(rows: readonly Row[]): Promise<unknown>
  /** A linearizable read. */
  read(key: string): Promise<unknown>
  /** Subscribes to the writes of all processes, as an application with a cache does. */
  watch(): Promise<unknown>
}

/** The numbers of some rows, without `to`. */
export interface RowRange {
  readonly from: number
  readonly to: number
}

const VALUE_BYTES = 64
/** The most that a transaction of etcd takes by default. */
const ROWS_PER_CALL = 128
const FILLING_CALLERS = 8

const now = (): number => Number(process.hrtime.bigint()) / 1e6
const keyOf = (row: number): string => `key/${String(row).padStart(8)}`
const valueOf = (n: number): string => String(n).padStart(VALUE_BYTES, 'x')

/** Returns a random number that depends on `n` alone, so that each store gets the same keys. */
function scramble(n: number): number {
  const product = Math.imul(n ^ (n >>> 16), 0x85ebca6b)
  const again = Math.imul(product ^ (product >>> 13), 0xc2b2ae35)
  return (again ^ (again >>> 16)) >>> 0
}

async function timed(call: () => Promise<unknown>): Promise<number> {
  const begun = now()
  await call()
  return now() - begun
}

const inParallel = (callers: number, call: () => Promise<void>): Promise<unknown> =>
  Promise.all(Array.from({ length: callers }, call))

/** `place` tells the processes apart, so that each writes other keys. */
export function actionsOf(
  store: Store,
  rows: number,
  place: number,
): Required<RunningSubject>['actions'] {
  const randomKey = (n: number): string => keyOf(scramble(n) % rows)
  let next = (place + 1) * 2 ** 28
  const writeNext = () => store.write(randomKey(next), valueOf(next++))
  let endLoad: () => Promise<number>
  let endNeighbour: () => Promise<number>
  return {
    fill: (range) => fill(store, range as RowRange),
    watch: async () => void (await store.watch()),
    write: (n) => timed(() => store.write(randomKey(n as number), valueOf(n as number))),
    read: (n) => timed(() => store.read(randomKey(~(n as number)))),
    warmUp: async (calls) => {
      for (let i = 0; i < (calls as number); i++)
        await (i % 2 === 0 ? writeNext() : store.read(randomKey(next++)))
    },
    beginLoad: (callers) => void (endLoad = load(callers as number, writeNext)),
    endLoad: () => endLoad(),
    beginNeighbour: (name) => {
      const { loops, task } = NEIGHBOURS[name as Neighbour]
      endNeighbour = load(loops, task)
    },
    endNeighbour: () => endNeighbour(),
  }
}

async function fill(store: Store, { from, to }: RowRange): Promise<void> {
  let next = from
  await inParallel(FILLING_CALLERS, async () => {
    while (next < to) {
      const length = Math.min(ROWS_PER_CALL, to - next)
      await store.writeAll(Array.from({ length }, () => [keyOf(next), valueOf(next++)]))
    }
  })
}

/** Each caller waits for its result before it writes again. The returned function ends that, and gives writes a second. */
function load(callers: number, write: () => Promise<unknown>): () => Promise<number> {
  const begun = now()
  let count = 0
  let isOn = true
  const done = inParallel(callers, async () => {
    for (; isOn; count++) await write()
  })
  return async () => {
    isOn = false
    await done
    return (1_000 * count) / (now() - begun)
  }
}
