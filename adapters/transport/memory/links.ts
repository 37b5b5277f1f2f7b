import {
  asyncScheduler,
  concatMap,
  delay,
  delayWhen,
  filter,
  from,
  map,
  mergeMap,
  of,
  startWith,
  timer,
  withLatestFrom,
  type MonoTypeOperatorFunction,
  type ObservableInput,
  type SchedulerLike,
} from 'rxjs'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import type { Envelope } from '../../../lib/protocol/messages.ts'

/** What a link does to the messages on it. Combine several with `pipe`. */
export type LinkOperator = MonoTypeOperatorFunction<Envelope>

/**
 * Delays each message by `ms` milliseconds, or by what the function returns for it. A message with a shorter
 * delay overtakes others.
 *
 * ```
 * source      ab---c-----
 * latency(3)  ---ab---c--
 * ```
 */
export function latency(
  ms: number | ((envelope: Envelope) => number),
  scheduler: SchedulerLike = asyncScheduler,
): LinkOperator {
  if (typeof ms === 'function') return delayWhen((envelope) => timer(ms(envelope), scheduler))
  if (!(ms >= 0)) throw new ConfigError('ms', ms, 'milliseconds, 0 or more')
  return delay(ms, scheduler)
}

/**
 * Loses each message with this probability.
 *
 * ```
 * source  abcdef
 * loss    a-cd-f
 * ```
 *
 * @param random Returns a number from 0 to 1, 1 excluded. It is called once for each message.
 */
export function loss(probability: number, random: () => number): LinkOperator {
  checkProbability(probability)
  return filter(() => random() >= probability)
}

/**
 * Delivers each message twice with this probability.
 *
 * ```
 * source     a--b------c
 * duplicate  a--(bb)---c
 * ```
 */
export function duplicate(probability: number, random: () => number): LinkOperator {
  checkProbability(probability)
  return concatMap((envelope) => (random() < probability ? of(envelope, envelope) : of(envelope)))
}

/**
 * Delays each message by `extraMs` with this probability, so that later ones overtake it.
 *
 * ```
 * source         ab-c---
 * reorder(…, 3)  -b-ca--     a is delayed
 * ```
 */
export function reorder(
  probability: number,
  extraMs: number,
  random: () => number,
  scheduler: SchedulerLike = asyncScheduler,
): LinkOperator {
  checkProbability(probability)
  if (!(extraMs >= 0)) throw new ConfigError('extraMs', extraMs, 'milliseconds, 0 or more')
  return mergeMap((envelope) =>
    random() < probability ? timer(extraMs, scheduler).pipe(map(() => envelope)) : of(envelope),
  )
}

/**
 * Loses all messages while the latest value of `cut` is true. Messages pass before the first value.
 *
 * ```
 * cut             --t----f---
 * source          ab--cd---ef
 * cutWhile(cut)   ab-------ef
 * ```
 */
export function cutWhile(cut: ObservableInput<boolean>): LinkOperator {
  return (source) =>
    source.pipe(
      withLatestFrom(from(cut).pipe(startWith(false))),
      filter(([, isCut]) => !isCut),
      map(([envelope]) => envelope),
    )
}

function checkProbability(probability: number): void {
  if (!(probability >= 0 && probability <= 1)) {
    throw new ConfigError('probability', probability, 'a number from 0 to 1')
  }
}
