import type { Index } from '../../../lib/protocol/types.ts'
import { estimateSize, EXACT_BYTES, Sizer } from '../../../lib/results/size.ts'
import type { CommandResult, Dropped, KeptResult, KeptResults } from './keptResults.ts'

/** The results of all sessions together, in memory and in a snapshot. No option, so that it is equal on all servers. */
export const MAX_RESULT_BYTES = 16 * 1024 * 1024

/** A sweep visits every result, so it frees more than it must. */
const BYTES_AFTER_SWEEP = 0.75 * MAX_RESULT_BYTES

/** What a kept result takes beside its value. */
const RECORD_BYTES = 96

/** Most results go before so many further batches come. The others are measured whole, because a sample can miss a large part. */
const ESTIMATED_BATCHES = 16

/** Counts the bytes of all kept results, and chooses those to drop. */
export class ResultBudget {
  bytes = 0
  /** A database fills in its results after the sessions have got them. */
  readonly #unmeasured: KeptResult[] = []
  readonly #estimated: KeptResult[][] = []
  #lastIndex: Index = 0

  add(result: CommandResult): KeptResult {
    const kept = { result, bytes: 0 }
    this.#unmeasured.push(kept)
    return kept
  }

  readonly free = (kept: KeptResult | Dropped): void => {
    if (typeof kept === 'string') return
    this.bytes -= kept.bytes
    kept.result = undefined
  }

  /** Counts the added results, each as `atLeast` bytes or more. Returns whether the total is beyond the bound. */
  measure(atLeast: number): boolean {
    let estimated: KeptResult[] | undefined
    for (let kept; (kept = this.#unmeasured.pop()) !== undefined;) {
      const { result } = kept
      if (result === undefined) continue
      const size = estimateSize(result.ok ? result.result : result.error, result.index)
      kept.bytes = RECORD_BYTES + Math.max(atLeast, size)
      this.bytes += kept.bytes
      this.#lastIndex = Math.max(this.#lastIndex, result.index)
      if (size > EXACT_BYTES && atLeast === 0) (estimated ??= []).push(kept)
    }
    if (estimated !== undefined && this.#estimated.push(estimated) > ESTIMATED_BATCHES)
      for (const kept of this.#estimated.shift()!) this.#measureWhole(kept)
    return this.bytes > MAX_RESULT_BYTES
  }

  #measureWhole(kept: KeptResult): void {
    const { result } = kept
    if (result === undefined) return
    const bytes = RECORD_BYTES + new Sizer().sizeOf(result.ok ? result.result : result.error)
    this.bytes += bytes - kept.bytes
    kept.bytes = bytes
  }

  /** Drops the results of the highest ranks. Sums by rank take less time than sorting the results. */
  sweep(sessions: readonly KeptResults[]): void {
    const bytesByRank = new Map<number, number>()
    const count = (kept: KeptResult): void => {
      const rank = this.#rankOf(kept)
      bytesByRank.set(rank, (bytesByRank.get(rank) ?? 0) + kept.bytes)
    }
    for (const results of sessions) results.forEach(count)
    const ranks = [...bytesByRank.keys()].sort((a, b) => b - a)
    let left = this.bytes
    const cut = ranks.find((rank) => (left -= bytesByRank.get(rank)!) <= BYTES_AFTER_SWEEP)!
    const isCut = (kept: KeptResult): boolean => this.#rankOf(kept) >= cut
    for (const results of sessions) results.dropWhere(isCut)
  }

  /** Size times age: a retry most likely wants a recent result, and large results must not push out all small ones. */
  #rankOf({ result, bytes }: KeptResult): number {
    if (bytes > BYTES_AFTER_SWEEP) return Infinity
    return Math.floor(8 * Math.log2(bytes * (this.#lastIndex - result!.index + 1)))
  }
}
