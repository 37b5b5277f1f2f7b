import type { DurableHost, DurableShortage } from '../../../../lib/types/durableMachine.ts'
import { untilAvailable } from '../../../disk/untilAvailable.ts'
import { messageOf } from '../errors.ts'
import { lackBehind, mayHaveLacked } from './shortages.ts'

const FIRST_DELAY_MS = 20
const MAX_DELAY_MS = 1000
/** A try can block the thread, so the pause after it is this much longer. */
const PAUSE_PER_TRY = 3
/** A shorter wait is not worth a change of the leader. */
const SILENT_MS = 250
/** Descriptors and space can become free between a failure and their count, so one such failure proves nothing. */
const MAX_UNEXPLAINED = 4
/** Even a start writes the WAL and its index. */
const NEEDED = 'SQLite needs 1 MiB, plus room for the rows that it has yet to write'

interface Repetition {
  /** Ends this wait, as the stop of the node ends all. */
  readonly signal?: AbortSignal | undefined
  /** Runs right after each failure that may pass. If it throws, the wait ends. */
  readonly undo?: (error: unknown) => void
}

/** Repeats the steps of one machine while its server lacks space or descriptors, and tells the node. */
export class Waits {
  readonly #shortages = new Map<object, DurableShortage>()

  constructor(
    private readonly path: string,
    private readonly host?: DurableHost,
  ) {}

  /** Runs `work` until it succeeds, or fails for another reason. A wait that is ended throws the last error. */
  async run<T>(work: () => T | PromiseLike<T>, repetition: Repetition = {}): Promise<T> {
    try {
      return await work()
    } catch (error) {
      return this.#repeat(error, work, repetition)
    }
  }

  /** Like `run`, but without a promise if `work` succeeds. Later tries call `again`. */
  now<T>(work: () => T | Promise<T>, again = work, repetition: Repetition = {}): T | Promise<T> {
    try {
      return work()
    } catch (error) {
      if (!this.mayPass(error)) throw error
      return this.#repeat(error, again, repetition)
    }
  }

  mayPass(error: unknown): boolean {
    return mayHaveLacked(error) || lackBehind(error, this.path) !== undefined
  }

  async #repeat<T>(
    first: unknown,
    work: () => T | PromiseLike<T>,
    repetition: Repetition,
  ): Promise<T> {
    const signals = [repetition.signal, this.host?.signal]
    const signal = AbortSignal.any(signals.filter((it) => it !== undefined))
    const [key, begun] = [{}, performance.now()]
    let [attempts, unexplained] = [0, 0]
    const attempt = () => {
      if (attempts++ === 0) throw first
      return work()
    }
    const pauseAfter = (error: unknown, failures: number, took: number): number | undefined => {
      const lacks = lackBehind(error, this.path)
      unexplained = lacks === undefined ? unexplained + 1 : 0
      if ((lacks === undefined && !mayHaveLacked(error)) || unexplained > MAX_UNEXPLAINED)
        return undefined
      repetition.undo?.(error)
      if (lacks !== undefined && performance.now() - begun >= SILENT_MS) {
        const { entry } = error as Pick<DurableShortage, 'entry'>
        const reason = lacks === 'space' ? `${messageOf(error)}. ${NEEDED}` : messageOf(error)
        this.#report(key, { lacks, reason, entry })
      }
      return Math.min(FIRST_DELAY_MS * 2 ** (failures - 1), MAX_DELAY_MS) + PAUSE_PER_TRY * took
    }
    try {
      return await untilAvailable(attempt, { pauseAfter, signal })
    } finally {
      if (this.#shortages.has(key)) this.#report(key, undefined)
    }
  }

  /** A checkpoint can wait beside a transaction. The node hears of the one that names an entry. */
  #report(key: object, shortage: DurableShortage | undefined): void {
    if (shortage === undefined) this.#shortages.delete(key)
    else this.#shortages.set(key, shortage)
    const all = [...this.#shortages.values()]
    this.host?.onShortage(all.find(({ entry }) => entry !== undefined) ?? all[0])
  }
}
