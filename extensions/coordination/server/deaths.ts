import { mergeMap, type Subscription } from 'rxjs'
import type { Leader, Notice } from 'rxraft'
import { randomName } from '../ambient.ts'
import type { Origin } from '../protocol.ts'
import { ignoreError, readLocal, submitTo, type CoordinationNode } from './node.ts'

/** Milliseconds for a client to connect again, and for its last commands to be applied. */
const RECONNECT_DELAY = 150

/** Reports processes for whose death this server has evidence. Silence is none. */
export class DeathWatch {
  /** The name of this incarnation. */
  readonly process = randomName()
  /** Servers whose ports refuse connections. */
  readonly #down = new Set<string | undefined>()
  readonly #hungUp = new Map<string, Subscription>()
  #reading: Subscription | undefined
  #isLeader = false

  constructor(private readonly node: CoordinationNode) {}

  /** A fast restart leaves no other evidence. */
  onStart(): void {
    this.#report(({ server, process }) => server === this.node.id && process !== this.process)
  }

  onNotice({ code, peer }: Notice): void {
    if (code === 'peer-connected') this.#down.delete(peer)
    if (code !== 'peer-down' || peer === undefined) return
    this.#down.add(peer)
    this.#report(({ server }) => server === peer && this.#down.has(peer))
  }

  onLeader(leader: Leader | undefined): void {
    this.#isLeader = leader?.id === this.node.id
    this.#reportDown()
  }

  /** The last commands of a server can be applied after its death. */
  onCommandOf({ server }: Origin): void {
    if (this.#down.has(server)) this.#reportDown()
  }

  onHangUp(client: string): void {
    this.onReturn(client)
    const report = (): void => {
      this.#hungUp.delete(client)
      this.#report(({ process, server }) => process === client && server === undefined)
    }
    this.#hungUp.set(client, this.node.scheduler.schedule(report, RECONNECT_DELAY))
  }

  onReturn(client: string): void {
    this.#hungUp.get(client)?.unsubscribe()
    this.#hungUp.delete(client)
  }

  /** Only a leader can trust old evidence: a server that is back must connect to it before it holds anything. */
  #reportDown(): void {
    this.#reading?.unsubscribe()
    if (this.#isLeader && this.#down.size > 0)
      this.#reading = this.#report(({ server }) => this.#down.has(server))
  }

  /** If the report fails, the sessions end by their timeout. */
  #report(isDead: (origin: Origin) => boolean): Subscription {
    const { node } = this
    return readLocal(node, 'origins')
      .pipe(
        mergeMap((origins) => new Set(origins.filter(isDead).map(({ process }) => process))),
        mergeMap((process) => ignoreError(submitTo(node, { type: 'gone', process }))),
      )
      .subscribe()
  }
}
