import { BehaviorSubject, NEVER, Subscription, switchMap } from 'rxjs'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import type { Envelope } from '../../../lib/protocol/messages.ts'
import type { Identity } from '../../../lib/protocol/types.ts'
import { showAddress, type Address } from '../../net/address.ts'
import { isSameIdentity, unsendableIdentity } from './clusterIdentity.ts'
import { keepConnected, type DialOptions } from './dialer.ts'
import { ConnectionFailure, showId, quote } from '../../net/failure.ts'
import { refusal } from '../../net/handshake.ts'
import type { PeerConnection } from './handshake.ts'
import { isValidServerId } from '../../net/security/identity.ts'
import { MAX_MISSED_PINGS } from '../../net/keepAlive.ts'
import { reportFailure } from '../../net/notices.ts'
import { Peer, type PeerContext } from './peer.ts'
import type { Settings } from './settings.ts'

/**
 * Quarters of the idle timeout after which a discovered peer is removed, if it is neither connected nor sent
 * anything.
 */
const IDLE_TICKS = 10 * MAX_MISSED_PINGS

/** Failures remembered for a peer, at most: an unknown end may fail in another way each time. */
const MAX_FAILURES = 16

/** What all peers depend on. */
interface PeerDependencies extends Settings, DialOptions, PeerContext {
  readonly forget: (peer: string) => void
}

/** A peer with its addresses, and how it is used. */
interface PeerEntry {
  readonly peer: Peer
  /** Where it is dialled: its address in the options, and the one in the latest message. */
  readonly addresses$: BehaviorSubject<readonly Address[]>
  /** The latest address that came with a message, even if it cannot be used. */
  latestAddress: string | undefined
  /** Failures since the last connection that were reported already. */
  readonly failures: Set<string>
  /** Dials in a row that found nobody listening. */
  refusals: number
  /** Quarters of the idle timeout since something was sent to it. */
  unusedTicks: number
  /** Quarters of the idle timeout since it was connected. */
  disconnectedTicks: number
  /** Closes the connection and stops dialling. */
  readonly subscription: Subscription
}

/**
 * All peers of this server: those in the option `peers`, who stay, and discovered ones, who are removed when
 * they are no longer needed. A peer is discovered by an address in an envelope, or when it connects.
 */
export class PeerRegistry {
  /** Unsubscribe from this at the end. */
  readonly subscription = new Subscription()

  readonly #entries = new Map<string, PeerEntry>()
  /** The receivers of this step's messages, in the order of their first one. */
  readonly #unflushed = new Set<Peer>()
  /** The cluster of this server, as the engine last told it. */
  #identity: Identity | undefined

  constructor(
    private readonly context: PeerDependencies,
    private readonly failed: (cause: unknown) => void,
  ) {
    for (const [id, address] of context.peers) this.#add(id, true, address)
  }

  /**
   * Sends a message, whose envelope may hold the receiver's address. A message to this server itself is not
   * sent, but all peers learn the identity that its envelope holds.
   */
  send(envelope: Envelope): void {
    const { to, address, identity } = envelope
    if (identity !== undefined && !this.#introduce(identity)) return
    const entry = this.#entries.get(to) ?? this.#addDiscovered(to, address)
    if (entry === undefined) return
    entry.unusedTicks = 0
    if (address !== undefined && address !== entry.latestAddress) this.#setAddress(entry, address)
    entry.peer.send(envelope)
    this.#unflushed.add(entry.peer)
    if (envelope.isLast !== true) return
    // The rest of the step, such as applying, then runs while the peers work.
    for (const peer of this.#unflushed) peer.flush()
    this.#unflushed.clear()
  }

  /** The peer that connects as `id`. Throws `ConnectionFailure` if it must not. */
  getOrAdd(id: string): Peer {
    const entry = this.#entries.get(id)
    if (entry !== undefined) return entry.peer
    const { unknownPeers, maxUnknownPeers, cluster } = this.context
    if (unknownPeers === 'reject')
      throw refusal(`${quote(id)} is not among the servers that \`peers\` names`)
    if (!isValidServerId(id, cluster)) throw refusal(`${quote(id)} cannot be the id of a server`)
    if (this.#isFull)
      throw refusal(`there are ${maxUnknownPeers} servers already that \`peers\` does not name`)
    const added = this.#add(id, false)
    // It is the first to be removed until something is sent to it.
    added.unusedTicks = Infinity
    return added.peer
  }

  /** Uses the connection, unless its peer was removed in the meantime. */
  establish(session: PeerConnection<Peer>): void {
    const { peer, connection } = session
    const entry = this.#entries.get(peer.id)
    if (entry?.peer === peer) {
      entry.failures.clear()
      entry.refusals = 0
      peer.establish(session)
    } else
      connection.close(new ConnectionFailure('peer-disconnected', 'this server no longer needs it'))
  }

  /**
   * Call this four times in each idle timeout. A discovered peer stays while it is connected, even if nothing
   * is sent to it: followers are silent to each other until one campaigns.
   */
  tick(): void {
    for (const entry of this.#entries.values()) {
      const { peer } = entry
      peer.tick()
      entry.unusedTicks++
      entry.disconnectedTicks = peer.isUp ? 0 : entry.disconnectedTicks + 1
      const isIdle = Math.min(entry.unusedTicks, entry.disconnectedTicks) > IDLE_TICKS
      if (isIdle && !peer.isConfigured) this.#remove(entry)
    }
  }

  announceCrash(): void {
    for (const { peer } of this.#entries.values()) peer.announceCrash()
  }

  get #isFull(): boolean {
    return this.#entries.size - this.context.peers.size >= this.context.maxUnknownPeers
  }

  /** Tells all peers a new identity of this server. Returns false if it cannot be sent. */
  #introduce(identity: Identity): boolean {
    if (isSameIdentity(identity, this.#identity)) return true
    const fault = unsendableIdentity(identity)
    if (fault !== undefined) {
      this.context.report('bad-message', `not sent: ${fault}`)
      return false
    }
    this.#identity = identity
    for (const { peer } of this.#entries.values()) peer.introduce(identity)
    return true
  }

  #addDiscovered(id: string, address: string | undefined): PeerEntry | undefined {
    const { id: own, unknownPeers, report } = this.context
    if (address === undefined || id === own) return undefined
    if (unknownPeers === 'reject') {
      report('peer-unreachable', `to ${showId(id)}: \`peers\` does not name it`, id)
      return undefined
    }
    if (this.#isFull) this.#evict()
    return this.#add(id, false)
  }

  #add(id: string, isNamed: boolean, address?: Address): PeerEntry {
    const peer = new Peer(id, isNamed, this.context)
    if (this.#identity !== undefined) peer.introduce(this.#identity)
    const subscription = new Subscription(() => peer.close())
    const addresses$ = new BehaviorSubject<readonly Address[]>(
      address === undefined ? [] : [address],
    )
    const entry: PeerEntry = {
      peer,
      addresses$,
      latestAddress: undefined,
      failures: new Set(),
      refusals: 0,
      unusedTicks: 0,
      disconnectedTicks: 0,
      subscription,
    }
    this.#entries.set(id, entry)
    this.subscription.add(subscription)
    const report = (cause: unknown, at: Address): void => {
      this.#failed(entry, cause, at)
      this.#countRefusal(entry, cause)
    }
    const dialled$ = addresses$.pipe(
      switchMap((all) =>
        all.length === 0 ? NEVER : keepConnected(peer, all, this.context, report),
      ),
    )
    subscription.add(
      dialled$.subscribe({ next: (connection) => this.establish(connection), error: this.failed }),
    )
    return entry
  }

  /**
   * A peer with two addresses fails at both in turn, so each failure is reported once until it is connected.
   */
  #failed({ peer: { id }, addresses$, failures }: PeerEntry, cause: unknown, at: Address): void {
    const { report } = this.context
    if (addresses$.value.length === 1) return reportFailure(report, `to ${showId(id)}`, cause, id)
    const what = `${showAddress(at)} ${String(cause)}`
    if (failures.has(what)) return
    if (failures.size === MAX_FAILURES) failures.clear()
    failures.add(what)
    reportFailure(report, `to ${showId(id)} at ${showAddress(at)}`, cause, id)
  }

  /** The port of a blocked process accepts connections. So a peer whose addresses all refuse does not run. */
  #countRefusal(entry: PeerEntry, error: unknown): void {
    const { peer, addresses$ } = entry
    const { code } = Object((error as Error).cause) as NodeJS.ErrnoException
    entry.refusals = code === 'ECONNREFUSED' && !peer.isUp ? entry.refusals + 1 : 0
    if (entry.refusals !== addresses$.value.length) return
    this.context.report(
      'peer-down',
      `${showId(peer.id)} is down: nothing listens at its address`,
      peer.id,
    )
  }

  /** Adds an address out of a message. One that cannot be used is reported once, and changes nothing. */
  #setAddress(entry: PeerEntry, text: string): void {
    const isFirst = entry.latestAddress === undefined
    entry.latestAddress = text
    const { id } = entry.peer
    const { locate, cluster, report, peers } = this.context
    try {
      if (!isValidServerId(id, cluster))
        throw new ConfigError('id', id, 'a name that a server can have')
      const addresses = addressesOf(peers.get(id), locate(text), isFirst)
      if (showAll(addresses) !== showAll(entry.addresses$.value)) entry.addresses$.next(addresses)
    } catch (cause) {
      if (!(cause instanceof ConfigError)) throw cause
      const words = `${cause.option} ${quote(String(cause.value))} should be ${cause.expected}`
      report('bad-message', `to ${showId(id)}, not dialled: ${words}`, id, cause)
    }
  }

  /** Removes the discovered peer that was not sent anything for longest, to make room for another. */
  #evict(): void {
    const discovered = [...this.#entries.values()].filter(({ peer }) => !peer.isConfigured)
    const quietest = discovered.reduce((one, other) =>
      other.unusedTicks > one.unusedTicks ? other : one,
    )
    const { id, isUp } = quietest.peer
    const words = `lost ${showId(id)}: it was removed to make room for another server`
    if (isUp) this.context.report('peer-disconnected', words, id)
    this.#remove(quietest)
  }

  #remove({ peer, subscription }: PeerEntry): void {
    this.#entries.delete(peer.id)
    this.#unflushed.delete(peer)
    subscription.unsubscribe()
    this.context.forget(peer.id)
  }
}

/**
 * The addresses of a peer, in the order in which they are tried. The first address out of the log may be
 * older than the options with which this server was started. Later ones are newer.
 */
function addressesOf(
  option: Address | undefined,
  logged: Address,
  isFirst: boolean,
): readonly Address[] {
  if (option === undefined || showAddress(option) === showAddress(logged)) return [logged]
  return isFirst ? [option, logged] : [logged, option]
}

const showAll = (addresses: readonly Address[]): string => addresses.map(showAddress).join(' and ')
