import type { SchedulerLike } from 'rxjs'

/** As often as the default heartbeat, for which the reports stand in. */
const REPORT_MS = 50

/** Returns a listener for the chunks of a connection. It reports again and again while they complete no frame. */
export function watchArrivals(
  report: () => void,
  clock: Pick<SchedulerLike, 'now'>,
): (hasFrame: boolean) => void {
  let since: number | undefined
  return (hasFrame) => {
    if (hasFrame) return void (since = undefined)
    const now = clock.now()
    since ??= now
    if (Math.abs(now - since) < REPORT_MS) return
    since = now
    report()
  }
}
