import { commandsIn, type Applied, type AppliedBatch, type Commit, type Index } from 'rxraft'
import { commandCodec } from '../store/codec.ts'
import type { Command, Result, Version } from '../store/types.ts'

/** The effect of a command on one key. */
export type Change =
  | {
      readonly type: 'put'
      readonly key: string
      /** Read only: it is a view of the log's memory. */
      readonly value: Uint8Array
      readonly version: Version
      /** Time to live that the write gave the key, in ms. */
      readonly ttl?: number
    }
  | Deletion

interface Deletion {
  readonly type: 'delete'
  readonly key: string
  readonly version: Version
  /** Whether the key expired. */
  readonly expired?: true
  /** Whether the same entry also deleted the next key in order. */
  readonly more?: true
}

/** The changes of one batch of the log. They are decoded only when a client reads them. */
export class ChangeBatch {
  /** Position after the last change. */
  readonly end: number
  /** For each entry that is no plain successful write: the keys that expired with it. */
  readonly #irregular: ReadonlyMap<Index, readonly string[]>

  constructor(
    private readonly batch: AppliedBatch['batch'],
    applied: readonly Applied<Command, Result>[],
    /** Position of the first change. */
    readonly start: number,
  ) {
    this.#irregular = irregularEntries(batch, applied)
    let count = batch.count
    for (const { length } of this.#irregular.values()) count += length - 1
    this.end = start + count
  }

  /** Index of the last entry. */
  get last(): Index {
    return this.batch.index + this.batch.count - 1
  }

  get bytes(): number {
    return this.batch.bytes.length
  }

  read(): readonly Change[] {
    return commandsIn(this.batch, codec).flatMap((commit) => {
      const expired = this.#irregular.get(commit.index)
      return expired === undefined ? changeBy(commit) : expired.map(toExpiry(commit))
    })
  }
}

const codec = commandCodec()

function irregularEntries(
  { index: first, count }: AppliedBatch['batch'],
  applied: readonly Applied<Command, Result>[],
): ReadonlyMap<Index, readonly string[]> {
  let others: Map<Index, readonly string[]> | undefined
  let next = 0
  for (let index = first; index < first + count; index++) {
    // A repeated request has an entry, but was not applied again.
    const one = applied[next]?.index === index ? applied[next++] : undefined
    const result = one?.ok === true && one.result.ok ? one.result : undefined
    if (result === undefined || result.first !== undefined || result.expired !== undefined) {
      others ??= new Map()
      others.set(index, result?.expired ?? NONE)
    }
  }
  return others ?? NO_OTHERS
}

const NONE: readonly string[] = []
const NO_OTHERS: ReadonlyMap<Index, readonly string[]> = new Map()

function changeBy({ index: version, command }: Commit<Command>): Change {
  const write = command[0] === 'once' ? command[3] : command
  switch (write[0]) {
    case 'put':
      return {
        type: 'put',
        key: write[1],
        value: write[2],
        version,
        ...(write[4] && { ttl: write[4].ttl }),
      }
    case 'delete':
      return { type: 'delete', key: write[1], version }
    case 'time':
    case 'coordination':
      throw new TypeError(`a command of the type ${write[0]} is no write`)
  }
}

const toExpiry =
  ({ index: version }: Commit<Command>) =>
  (key: string, i: number, keys: readonly string[]): Change =>
    i < keys.length - 1
      ? { type: 'delete', key, version, expired: true, more: true }
      : { type: 'delete', key, version, expired: true }
