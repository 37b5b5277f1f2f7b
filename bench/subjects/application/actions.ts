/** What a process of an application does with its store, and how long that takes. */
import type { RunningSubject } from '../../harness/worker.ts'

export interface Store {
  write(key: string, value: string): Promise<unknown>
  /** A linearizable read. */
  read(key: string): Promise<unknown>
  /** Calls back with the value of each write, from any process. */
  watch(onValue: (value: string) => void): Promise<unknown>
}

/** Milliseconds on a clock that all processes of a machine share. */
export interface Span {
  readonly begun: number
  readonly ended: number
}

export interface Load {
  readonly callers: number
  readonly seconds: number
}

const VALUE_BYTES = 64
const KEYS = 1_000

const now = (): number => Number(process.hrtime.bigint()) / 1e6
const keyOf = (n: number): string => `key/${n % KEYS}`
const valueOf = (n: number): string => String(n).padStart(VALUE_BYTES, '0')

async function timed(call: () => Promise<unknown>): Promise<Span> {
  const begun = now()
  await call()
  return { begun, ended: now() }
}

export async function actionsOf(store: Store): Promise<Required<RunningSubject>['actions']> {
  /** When this process saw each single write. */
  const seen: number[] = []
  let isLoaded = false
  await store.watch((value) => {
    if (!isLoaded) seen[Number(value)] = now()
  })
  return {
    write: (n) => timed(() => store.write(keyOf(n as number), valueOf(n as number))),
    read: (n) => timed(() => store.read(keyOf(n as number))),
    seen: () => seen,
    load: (load) => {
      isLoaded = true
      return writeRate(store, load as Load)
    },
  }
}

/** Writes a second. Each caller waits for its result before it writes again. */
async function writeRate(store: Store, { callers, seconds }: Load): Promise<number> {
  const begun = now()
  let count = 0
  const call = async (): Promise<void> => {
    while (now() - begun < 1_000 * seconds) await store.write(keyOf(count), valueOf(count++))
  }
  await Promise.all(Array.from({ length: callers }, call))
  return (1_000 * count) / (now() - begun)
}
