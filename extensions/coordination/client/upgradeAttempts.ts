import { defer, tap, type Observable } from 'rxjs'
import { Timeout } from 'rxraft'
import type { Result } from '../protocol.ts'
import { SINCE, type Rule } from '../rules.ts'
import { oldRules } from './refusals.ts'

/** A cluster that can switch its rules does so within about half as many commits. */
const ENOUGH_PROBES = 8

/** Tells a cluster that cannot switch its rules from a slow one. Counts commits, because time says nothing on a busy host. */
export class UpgradeAttempts {
  /** By the wanted rules: probes without success, each sent after the result of the one before. */
  readonly #failures = new Map<number, number>()

  count(probe$: Observable<Result>, wanted: number): Observable<Result> {
    return defer(() => {
      const before = this.#failuresOf(wanted)
      return probe$.pipe(
        tap(({ rules = 0 }) => {
          if (rules >= wanted) this.#failures.delete(wanted)
          else if (this.#failuresOf(wanted) === before) this.#failures.set(wanted, before + 1)
        }),
      )
    })
  }

  /** The error of a call that has waited in vain for `ms`. */
  errorAfter(ms: number, rule: Rule): Error {
    const failures = this.#failuresOf(SINCE[rule])
    if (failures >= ENOUGH_PROBES) return oldRules(rule)
    const reason = 'the cluster has not yet switched to the rules that this call needs'
    return new Timeout(ms, 'none', failures > 0 ? reason : undefined)
  }

  #failuresOf(wanted: number): number {
    return this.#failures.get(wanted) ?? 0
  }
}
