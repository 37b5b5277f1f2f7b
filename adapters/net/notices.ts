import type { SchedulerLike } from 'rxjs'
import { messageOf } from '../../lib/protocol/errors.ts'
import type { Notice } from '../../lib/protocol/storage.ts'
import { ConnectionFailure } from './failure.ts'

const WINDOW_MS = 1_000
const PER_WINDOW = 5

export type Report = (code: string, message: string, peer?: string, cause?: unknown) => void

/** The latest reports on one peer, or on unknown ends. */
interface RateWindow {
  readonly windows: Map<string, { start: number; count: number }>
  latest: string | undefined
}

/** Reports with a limited rate. */
interface Notices {
  readonly report: Report
  /** Frees the memory for a peer. */
  readonly forget: (peer: string) => void
}

/**
 * Turns reports into notices: at most five a second for each code and peer, so that nobody can fill a disk
 * with logs. `peer-unreachable` is reported once, until there is other news of that peer.
 */
export function limitNotices(emit: (notice: Notice) => void, scheduler: SchedulerLike): Notices {
  const byPeer = new Map<string | undefined, RateWindow>()
  const report: Report = (code, message, peer, cause) => {
    const about = byPeer.get(peer) ?? { windows: new Map<string, never>(), latest: undefined }
    byPeer.set(peer, about)
    if (peer !== undefined && code !== 'peer-down') {
      if (code === 'peer-unreachable' && about.latest === message) return
      about.latest = message
    }
    const now = scheduler.now()
    const last = about.windows.get(code)
    const isOver = last === undefined || Math.abs(now - last.start) >= WINDOW_MS
    const window = isOver ? { start: now, count: 0 } : last
    about.windows.set(code, window)
    window.count++
    if (window.count > PER_WINDOW) return
    const missed = isOver && last !== undefined ? last.count - PER_WINDOW : 0
    emit({
      type: 'notice',
      source: 'transport',
      code,
      message: missed > 0 ? `${message} (and ${missed} more like it)` : message,
      ...(peer === undefined ? {} : { peer }),
      ...(cause === undefined ? {} : { cause }),
    })
  }
  return { report, forget: (peer) => byPeer.delete(peer) }
}

/** Reports why a connection failed. `who` is the other end. */
export function reportFailure(report: Report, who: string, error: unknown, peer?: string): void {
  const failure =
    error instanceof ConnectionFailure
      ? error
      : new ConnectionFailure('peer-refused', messageOf(error), {
          cause: error,
        })
  report(failure.code, `${who}: ${failure.message}`, peer, failure.cause)
}
