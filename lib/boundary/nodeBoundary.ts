import { throwError } from 'rxjs'
import { Stopped } from '../protocol/errors.ts'
import { reportUnhandledError } from '../support/report.ts'
import { Boundary, type Host, type Method } from './boundary.ts'
import { NodeEndings } from './nodeEndings.ts'
import type { Row } from './row.ts'

/** Adds the laws of a stop and of a failure. A client has neither, so a page loads none of this code. */
export class NodeBoundary extends Boundary {
  readonly #host: Host
  readonly #endings: NodeEndings

  constructor(host: Host) {
    const endings = new NodeEndings(host)
    super(host, endings)
    this.#host = host
    this.#endings = endings
  }

  /** Runs `work` once the refusals of this turn have reached their callers, if some may be late. */
  override afterRefusals(work: () => void): void {
    this.#endings.afterRefusals(work)
  }

  /**
   * Ends the process with the failure of the node, unless a subscriber or a caller gets it within a turn.
   * `hadCommands` says whether commands were under way, whose observers the boundary does not see.
   */
  override throwUnlessHandled(cause: unknown, hadCommands: boolean): void {
    if (hadCommands && this.hasObservers) return
    this.#endings.unlessFailureIsDelivered(() => reportUnhandledError(cause))
  }

  override refusal({ refuses }: Pick<Row, 'refuses'>): Stopped | undefined {
    if (refuses === 'never') return undefined
    const failure = this.#host.failure?.()
    const isRefused = refuses ? this.#host.isRefusing?.() : this.#host.isStopped?.()
    return failure !== undefined || isRefused ? new Stopped('none', failure) : undefined
  }

  /** Decides at the call, so a second subscription to an earlier proposal keeps its outcome. */
  protected override refusing(row: Row, method: Method): Method {
    const { kind } = row
    if (kind !== 'call' && kind !== 'promise' && kind !== 'iterable') return method
    return (...values) => {
      const refusal = this.refusal(row)
      if (refusal === undefined) return method(...values)
      if (kind === 'call') return throwError(() => refusal)
      const reject = () => Promise.reject(refusal)
      return kind === 'promise' ? reject() : { [Symbol.asyncIterator]: () => ({ next: reject }) }
    }
  }
}
