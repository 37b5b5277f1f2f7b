import type { Unsubscribable } from 'rxjs'
import type { DeadlineObserver, Deadlines } from '../../../lib/support/deadlines.ts'
import { IS_DEFAULT_TIMEOUT } from '../../../lib/support/linkDelay.ts'

const DEFAULT_TIMEOUT_MS = 10_000

/** How long a call may take. */
export interface CallTimeout {
  readonly ms: number
  readonly deadlines: Pick<Deadlines, 'set'>
}

interface Link {
  /** All milliseconds so far in which the link was the cause of waiting. */
  readonly delay: number
}

/**
 * Returns the timeout of a call. One that the user has set holds. The default does not count the time in which a slow
 * link makes progress.
 */
export function callTimeouts(
  deadlines: Deadlines,
  link: Link,
  ofClient: number | undefined,
): (ofCall?: { readonly timeout?: number | undefined }) => CallTimeout {
  const byDefault: CallTimeout = {
    ms: DEFAULT_TIMEOUT_MS,
    deadlines: { set: (ms, observer) => new ExtendedDeadline(deadlines, link, observer, ms) },
  }
  return (ofCall = {}) => {
    const { timeout: ms = ofClient } = ofCall
    if (ms === undefined) return byDefault
    // Plain JavaScript may pass a number as the options.
    const isDefault = IS_DEFAULT_TIMEOUT in Object(ofCall)
    return { ms, deadlines: isDefault ? byDefault.deadlines : deadlines }
  }
}

class ExtendedDeadline implements DeadlineObserver, Unsubscribable {
  #delay: number
  #timer: Unsubscribable

  constructor(
    private readonly deadlines: Deadlines,
    private readonly link: Link,
    private readonly observer: DeadlineObserver,
    ms: number,
  ) {
    this.#delay = link.delay
    this.#timer = deadlines.set(ms, this)
  }

  onDeadline(): void {
    const extension = this.link.delay - this.#delay
    this.#delay = this.link.delay
    if (extension > 0) this.#timer = this.deadlines.set(extension, this)
    else this.observer.onDeadline()
  }

  unsubscribe(): void {
    this.#timer.unsubscribe()
  }
}
