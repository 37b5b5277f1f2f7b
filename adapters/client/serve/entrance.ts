import { tap, type MonoTypeOperatorFunction } from 'rxjs'
import { messageOf } from '../../../lib/protocol/errors.ts'
import { NO_MEMORY } from '../../../lib/support/clientMemory.ts'
import type { NodeTools, RefusalReason } from '../../../lib/types/toolTypes.ts'
import { clientDescriptors } from '../../disk/descriptors.ts'
import { ConnectionFailure } from '../../net/failure.ts'
import { reportFailure, type Report } from '../../net/notices.ts'
import { ClientRefusal } from './clientRefusal.ts'
import { NO_MEMORY_ADVICE } from './connectionMemory.ts'
import type { ListenerConfig } from './listenerConfig.ts'

/** Problems of one reason that are logged at a time. Strangers can make up origins. */
const MAX_PROBLEMS = 10

/** A problem that has refused nobody for this long is over. */
const OVER_AFTER_MS = 3_600_000

/** Counts the clients of a listener and its refusals, and logs each problem once that the operator must mend. */
export class Entrance {
  /** When each problem last refused a client. */
  readonly #problems: Partial<Record<RefusalReason, Map<string, number>>> = {}

  constructor(
    private readonly tools: NodeTools,
    private readonly config: ListenerConfig,
    private readonly report: Report,
  ) {}

  /** Counts each subscription while it lasts. */
  counting<T>(name: 'liveQueries'): MonoTypeOperatorFunction<T> {
    const counts = this.tools.clients
    return tap({ subscribe: () => counts[name]++, finalize: () => counts[name]-- })
  }

  countClients(change: 1 | -1): void {
    this.tools.clients.connected += change
  }

  countRefusal(reason: RefusalReason): void {
    this.tools.clients.refused[reason]++
  }

  /** Call it when a handshake has failed. A client that simply disconnects was not refused. */
  onFailure(who: string, cause: unknown): void {
    if (cause instanceof ConnectionFailure && cause.code === 'peer-disconnected') return
    const { reason = 'handshake', advice } = cause instanceof ClientRefusal ? cause : {}
    this.countRefusal(reason)
    if (advice === undefined || this.#adviseOnce(reason, advice))
      reportFailure(this.report, who, cause)
  }

  /** Call it with the error of a request. */
  onRequestFailure(error: unknown): void {
    if (messageOf(error) === NO_MEMORY) this.#adviseOnce('full', NO_MEMORY_ADVICE)
  }

  /** Returns a function that says whether there is a file descriptor left for one more client. */
  descriptorCheck(): () => boolean {
    const { maxDescriptors, scheduler } = this.config
    const report = (message: string): void => {
      this.report('accept-failed', message)
      this.#adviseOnce('full', `${message}: raise that limit`)
    }
    const mayStay = clientDescriptors({ maxDescriptors, scheduler, report })
    return () => {
      if (mayStay()) return true
      this.countRefusal('full')
      return false
    }
  }

  #adviseOnce(reason: RefusalReason, advice: string): boolean {
    const problems = (this.#problems[reason] ??= new Map<string, number>())
    const now = this.config.scheduler.now()
    for (const [other, at] of problems) if (now - at >= OVER_AFTER_MS) problems.delete(other)
    const isNew = !problems.has(advice)
    if (isNew && problems.size >= MAX_PROBLEMS) return false
    problems.set(advice, now)
    if (isNew) this.tools.report('clients-refused', advice)
    return isNew
  }
}
