import type { Millis } from '../../lib/protocol/types.ts'
import type { ServerClock } from './time/serverClock.ts'

/** Tolerance in ms: a server that resumes handles its overdue timers one after the other. */
const TOLERANCE_MS = 50

/** Checks that servers respond in time. */
export class DeadlineMonitor {
  /** Number of responses that are still expected. */
  open = 0

  constructor(private readonly violate: (message: string) => void) {}

  /** Expects a response within `within` ms of the server's clock. Call the returned function when it arrives. */
  expect(what: string, clock: ServerClock, within: Millis): () => void {
    this.open++
    let timer = clock.after(within, () => {
      timer = clock.after(TOLERANCE_MS, () => this.violate(`${what} took longer than ${within} ms`))
    })
    return () => {
      clock.cancel(timer)
      this.open--
    }
  }
}
