import { Observable, tap, timer, type MonoTypeOperatorFunction } from 'rxjs'

/** Milliseconds between two checks. Servers send a keep-alive as often. */
export const KEEP_ALIVE_INTERVAL = 250

/** Number of checks in a row that may see nothing. */
const MAX_SILENT_CHECKS = 3

/**
 * Errors if the source emits nothing for a second. Counts checks and not time: after a pause of this
 * process, there may be data that it has yet to read. `start` returns the seconds for the first value.
 */
export const failWhenSilent =
  <T>(start = () => 1): MonoTypeOperatorFunction<T> =>
  (source) =>
    new Observable((subscriber) => {
      let left = start() * MAX_SILENT_CHECKS
      subscriber.add(
        timer(KEEP_ALIVE_INTERVAL, KEEP_ALIVE_INTERVAL).subscribe(() => {
          if (left-- === 0) subscriber.error(new Error('no keep-alive'))
        }),
      )
      return source.pipe(tap(() => (left = MAX_SILENT_CHECKS))).subscribe(subscriber)
    })
