import type { SchedulerLike, Subscription } from 'rxjs'
import type { LeaderInfo } from './connectionTypes.ts'
import type { ServerConnection } from './serverConnection.ts'

/**
 * Milliseconds that a client waits for its connection to the leader, before it uses a follower. That leader may be dead,
 * and a command that is forwarded to it has an unknown outcome.
 */
const DIRECT_MS = 1000

export const latestLeader = (servers: readonly ServerConnection[]): LeaderInfo | undefined =>
  servers
    .flatMap(({ knowsLeader, leaderInfo }) => (knowsLeader ? [leaderInfo!] : []))
    .sort((a, b) => b.term - a.term)[0]

/** Chooses the server for commands and queries: the leader, or else a follower that forwards to it. */
export class RouteChoice {
  #wait: Subscription | 'over' | undefined

  constructor(
    private readonly scheduler: SchedulerLike,
    private readonly chooseAgain: () => void,
  ) {}

  /** Returns `undefined` if there is none for now. */
  choose(
    servers: readonly ServerConnection[],
    current: ServerConnection | undefined,
  ): ServerConnection | undefined {
    const leader = latestLeader(servers)
    const informed = servers.filter((it) => it.knowsLeader && it.leaderInfo!.term === leader!.term)
    const direct = informed.find(({ isLeading }) => isLeading)
    const followers = informed.filter(({ capabilities }) => capabilities.forwards)
    if (direct !== undefined || followers.length === 0) {
      if (direct !== undefined || this.#wait !== 'over') this.stop()
      return direct && current?.id === direct.id && current.isLeading ? current : direct
    }
    const mayReachLeader = servers.some(({ isOpen, id }) => !isOpen || id === leader!.id)
    if (mayReachLeader && this.#wait !== 'over') return this.#waitForLeader()
    const able = followers.filter(({ trouble }) => trouble === undefined)
    return able.find((it) => it === current) ?? able[0] ?? current ?? followers[0]
  }

  stop(): void {
    if (this.#wait !== 'over') this.#wait?.unsubscribe()
    this.#wait = undefined
  }

  #waitForLeader(): undefined {
    this.#wait ??= this.scheduler.schedule(() => {
      this.#wait = 'over'
      this.chooseAgain()
    }, DIRECT_MS)
  }
}
