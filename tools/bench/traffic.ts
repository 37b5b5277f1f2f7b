import type { Effort } from './suite.ts'

/** The requests of clients outside of the cluster. Each client has one request in flight. */
export interface Traffic {
  /** Writes, linearizable reads, or nine reads for each write. */
  readonly kind: 'put' | 'get' | 'mix'
  readonly clients: number
  /** Size of a value. */
  readonly bytes: number
}

export const ONE_WRITER: Traffic = { kind: 'put', clients: 1, bytes: 64 }

/** Number of keys that are written and read. */
export const KEYS = 1000

/** Created once, to keep the load cheap. */
const NAMES = Array.from({ length: KEYS }, (_, i) => `key-${String(i).padStart(5, '0')}`)

export const keyOf = (i: number): string => NAMES[i % KEYS]!

/** Whether a client's request number `turn` is a write. */
export const isPut = ({ kind }: Traffic, turn: number): boolean =>
  kind === 'put' || (kind === 'mix' && turn % 10 === 0)

/** The measurements of one run. */
export interface TrafficResult {
  /** Responses per second. */
  readonly rate: number
  /** Latencies in ms. */
  readonly p50: number
  readonly p99: number
  readonly p999: number
  readonly max: number
}

/** A store, with its clients in a process of their own. */
export interface MeasuredStore {
  readonly name: string
  /** Writes every key once. Call it before any traffic with values of this size. */
  fill(bytes: number): Promise<void>
  measure(traffic: Traffic, seconds: number): Promise<TrafficResult>
  /** Lets a just-in-time compiler finish its work. */
  warmUp?(): Promise<void>
  stop(): Promise<void>
}

const KINDS = ['put', 'get', 'mix'] as const

/** All combinations, grouped by the size of the values. */
export const traffics = ({
  isQuick,
  clients: counts,
  bytes: sizes,
}: Pick<Effort, 'isQuick' | 'clients' | 'bytes'>): readonly Traffic[] =>
  sizes.flatMap((bytes) =>
    KINDS.filter((kind) => !isQuick || kind !== 'mix').flatMap((kind) =>
      counts.map((clients) => ({ kind, clients, bytes })),
    ),
  )

export const nameOf = ({ kind, clients, bytes }: Traffic): string =>
  `${kind} ${bytes} B, ${clients} clients`
