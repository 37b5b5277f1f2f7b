// Which members are away, and why. Followers need not be connected with each other, so the leader tells what it sees.

import { Observable } from 'rxjs'
import type { Members, Notice } from 'rxraft'
import { ignoreError, type CoordinationNode } from './node.ts'

/** A server has `crashed` by itself, or is `away` for any other reason. */
export type Reason = 'crashed' | 'away'

export interface Absence {
  readonly reason: Reason
  /** When this server has learned of it. */
  readonly since: number
}

export type Absences = ReadonlyMap<string, Absence>

type News = Reason | 'back'

const NEWS_OF_NOTICES: Readonly<Record<string, News>> = {
  'peer-connected': 'back',
  'peer-crashed': 'crashed',
  'peer-disconnected': 'away',
  'peer-unreachable': 'away',
  'peer-down': 'away',
}

/** Tells these datagrams from those of other tools. Pairs of an id and its news follow as JSON. */
const TAG = 'abs1 '

/** A datagram has the latest news of so many servers. */
const MAX_NEWS = 32

const membersOf = ({ voters, outgoing, learners }: Members): string[] => [
  ...new Set([...voters, ...outgoing, ...learners]),
]

/** Emits the absent members at each change. A follower hears of one before the commit that frees its jobs. */
export const absencesOf = (
  node: CoordinationNode,
  notices$: Observable<Notice>,
): Observable<readonly [Members, Absences]> =>
  new Observable((subscriber) => {
    const watch = new AbsenceWatch(node, (...both) => subscriber.next(both))
    const received$ = ignoreError(node.tools.received$)
    subscriber.add(ignoreError(node.members$).subscribe((it) => watch.onMembers(it)))
    subscriber.add(ignoreError(node.leader$).subscribe((it) => watch.onLeader(it?.id)))
    subscriber.add(notices$.subscribe((it) => watch.onNotice(it)))
    subscriber.add(received$.subscribe(({ from, bytes }) => watch.onDatagram(from, bytes)))
  })

class AbsenceWatch {
  /** `undefined` for a server that is back. */
  readonly #known = new Map<string, Absence | undefined>()
  #members: Members | undefined
  #leader: string | undefined
  /** Whether a connection has ended, which only its two ends see. Until then, a leader has nothing to tell. */
  #hasLostConnection = false

  constructor(
    private readonly node: CoordinationNode,
    private readonly emit: (members: Members, absences: Absences) => void,
  ) {}

  onMembers(members: Members): void {
    this.#members = members
    const all = new Set(membersOf(members))
    for (const id of this.#known.keys()) if (!all.has(id)) this.#known.delete(id)
    this.#onChange()
  }

  /** A follower that has just started knows of no crash, so it asks by telling. */
  onLeader(leader: string | undefined): void {
    this.#leader = leader
    if (leader === this.node.id) this.#share()
    else if (leader !== undefined && this.node.tools.connected()?.includes(leader))
      this.#tell(leader)
  }

  onNotice({ code, peer }: Notice): void {
    const news = NEWS_OF_NOTICES[code]
    if (peer === undefined || news === undefined) return
    this.#hasLostConnection ||= code === 'peer-disconnected' || code === 'peer-crashed'
    if (news === 'back' && !this.#known.has(peer)) return
    if (this.#note(peer, news)) this.#onChange()
  }

  onDatagram(from: string, bytes: Uint8Array): void {
    const told = newsIn(bytes)
    if (told === undefined) return
    const { id: own, tools } = this.node
    const changed = told.filter(([id, news]) => {
      // A connection of its own shows a server more than others can tell.
      if (id === own || tools.peer(id).isConnected === true)
        return !this.#known.has(id) && this.#note(id, 'back')
      return (news !== 'back' || from === this.#leader) && this.#note(id, news)
    })
    this.#hasLostConnection ||= told.length > 0
    if (changed.length > 0) this.#onChange()
    if (this.#leader === own && this.#known.size > 0) this.#tell(from)
  }

  /** Returns whether this is new. */
  #note(id: string, news: News): boolean {
    const last = this.#known.has(id) ? (this.#known.get(id)?.reason ?? 'back') : undefined
    if (news === last || (news === 'away' && last === 'crashed')) return false
    this.#known.delete(id)
    const since = this.node.scheduler.now()
    this.#known.set(id, news === 'back' ? undefined : { reason: news, since })
    return true
  }

  #onChange(): void {
    if (this.#members === undefined) return
    const absences = membersOf(this.#members).flatMap((id) => {
      const absence = this.#known.get(id)
      return absence === undefined ? [] : [[id, absence] as const]
    })
    this.emit(this.#members, new Map(absences))
    this.#share()
  }

  /** The leader tells the voters, and the others tell the leader. */
  #share(): void {
    if (!this.#hasLostConnection || this.#leader === undefined || this.#known.size === 0) return
    if (this.#leader !== this.node.id) return this.#tell(this.#leader)
    const { voters = [], outgoing = [] } = this.#members ?? {}
    for (const id of new Set([...voters, ...outgoing]))
      if (id !== this.node.id && this.#known.get(id) === undefined) this.#tell(id)
  }

  #tell(to: string): void {
    const news = [...this.#known].slice(-MAX_NEWS).map(([id, it]) => [id, it?.reason ?? 'back'])
    this.node.tools.send(to, new TextEncoder().encode(TAG + JSON.stringify(news)))
  }
}

const isNews = (pair: unknown): pair is [id: string, news: News] =>
  Array.isArray(pair) &&
  typeof pair[0] === 'string' &&
  Object.values<unknown>(NEWS_OF_NOTICES).includes(pair[1])

function newsIn(bytes: Uint8Array): [id: string, news: News][] | undefined {
  const decoder = new TextDecoder()
  if (decoder.decode(bytes.subarray(0, TAG.length)) !== TAG) return undefined
  try {
    return (JSON.parse(decoder.decode(bytes.subarray(TAG.length))) as unknown[]).filter(isNews)
  } catch {
    return undefined
  }
}
