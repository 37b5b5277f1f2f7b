import { hasReaders } from '../../../lib/protocol/comparison/state/comparison.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import type { Index, Millis, NodeId } from '../../../lib/protocol/types.ts'

/** A follower counts as gone after this many of the longest election timeouts without contact. */
const SILENT_TIMEOUTS = 10

/** To restore a database and catch up, a follower gets this many times as long as the transfer took. */
const CATCH_UP_FACTOR = 4

type Moment = Pick<Step, 'state' | 'at'>

/** The followers to which this leader sends its database, or has just sent it. */
export class Receivers {
  readonly #transfers = new Map<NodeId, { readonly start: Millis; readonly end: Millis }>()

  onChunk(id: NodeId, offset: number, at: Millis): void {
    const start = offset === 0 ? at : (this.#transfers.get(id)?.start ?? at)
    this.#transfers.set(id, { start, end: at })
  }

  /** Whether a follower or a server under repair still reads the database. */
  areReading(moment: Moment): boolean {
    if (hasReaders(moment.state.comparison, moment.at)) return true
    return followersInContact(moment).some(({ snapshotSend }) => snapshotSend !== undefined)
  }

  /**
   * Whether a follower that got the database still needs entries up to `index`. If the log dropped them, it would need
   * the database again, and under load it would never catch up.
   */
  needLog(moment: Moment, index: Index): boolean {
    return followersInContact(moment).some(({ id, match }) => {
      const transfer = this.#transfers.get(id)
      if (transfer === undefined || match >= index) return false
      return moment.at < transfer.end + CATCH_UP_FACTOR * (transfer.end - transfer.start)
    })
  }
}

const followersInContact = ({ state: { role, config }, at }: Moment) =>
  role.type === 'leader'
    ? role.progress.filter(
        ({ contact }) => at - contact < SILENT_TIMEOUTS * config.electionTimeoutMax,
      )
    : []
