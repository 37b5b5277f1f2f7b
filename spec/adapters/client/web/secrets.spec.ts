// @module-tag search
import { firstValueFrom, interval, lastValueFrom, retry, Subject, type Observable } from 'rxjs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { REQUESTS, type GuardedType } from '../../../../adapters/client/serve/requestTable.ts'
import { seeded } from '../../../../extensions/testing/seeded.ts'
import { PLACES_IN_REQUESTS } from '../../../support/hidingPlaces.ts'
import { itSampled } from '../../../support/releaseTier.ts'
import { Logins, otherThan, secretOf, vault, type Sent, type User } from './vault.ts'
import { IDS, PATHS, VirtualSite } from './virtualSite.ts'
import { FIRST_SEED } from '../../../support/searches.ts'

// No user ever receives the secret of another. Each page names the other user, and async checks correct that.
// `secrets.users.spec.ts` changes the user of a page.
// A new wave of all kinds of requests begins in each turn, so one fault meets each kind at every point where it waits.

type Page = ReturnType<VirtualSite['client']>

/** `passed`: its check has ended, and it waits for its turn, a session, the quorum or the link. */
type Point = 'sent' | 'check' | 'passed' | 'answered' | 'recheck'

interface Kind {
  /** Whether it needs a page that has no session yet. */
  readonly page?: 'new'
  readonly waits: readonly Point[]
  readonly ask: (
    page: Page,
    sent: Sent,
    place: string,
    from: number,
  ) => readonly Observable<unknown>[]
}

const CALL = ['sent', 'check', 'passed', 'answered'] as const
const SHARED = (sent: Sent) => [
  'coordination',
  { type: 'shared', ticket: sent.ticket, name: sent.user },
]

/** The log shows this note, and only Ann may read the log. Her page names Bob. */
const open = (page: Page, sent: Sent) => [
  page.propose({ type: 'open', ...sent, note: sent.user === 'bob' ? secretOf('ann') : '' }),
]

const KINDS: Record<GuardedType, Kind> = {
  sessionFor: { page: 'new', waits: CALL, ask: open },
  propose: { waits: CALL, ask: open },
  query: {
    waits: CALL,
    ask: (page, sent, place) => [
      page.query({ type: 'text', ...sent, place }),
      page.query(SHARED(sent)),
    ],
  },
  liveQuery: {
    waits: [...CALL, 'recheck'],
    ask: (page, sent, place) => [
      page.liveQuery({ type: 'text', ...sent, place }),
      page.liveQuery({ type: 'reused', ...sent }),
      page.liveQuery(SHARED(sent)),
    ],
  },
  commits: {
    waits: ['sent', 'check', 'answered'],
    ask: (page, _, __, from) => [page.commits(from)],
  },
  watch: {
    waits: ['sent', 'answered', 'recheck'],
    ask: (page, sent, place) => [page.watch({ ...sent, place }), page.watch(sent)],
  },
}

const TYPES = Object.keys(KINDS) as GuardedType[]

/** More turns than the slowest request needs, which is the first command of a new page. */
const WAVES = 24

const FAULTS: Record<string, (site: VirtualSite, logins: Logins) => Promise<unknown>> = {
  async 'a stop'(site) {
    await site.settle(site.running.get(site.home)!.node.stop())
    await site.pass(50)
    site.kill(site.home)
    site.start(site.home)
  },
  async 'a reconnect'(site) {
    for (const dial of site.dials) dial.cut()
    await site.pass(50)
  },
  async 'a logout'(site, { loggedOut }) {
    loggedOut.add('ann').add('bob')
    await site.pass(200)
    loggedOut.clear()
  },
  async 'a change of leader'(site) {
    const { leader } = site
    if (leader === site.home) site.partition([IDS.filter((id) => id !== leader)])
    else site.running.get(leader)!.node.transfer().subscribe()
    await site.until(() => site.leader !== leader)
    site.partition(undefined)
  },
}

interface Case {
  readonly fault: string
  readonly server: 'leader' | 'follower'
  readonly host: 'node' | 'handle'
  readonly seed: number
}

const CELLS = Object.keys(FAULTS).flatMap((fault) =>
  (['leader', 'follower'] as const).map((server) => ({ fault, server })),
)

/** Every fifth is in the sample, which has each fault, both servers and both hosts. */
const CASES = (['node', 'handle'] as const)
  .flatMap((host) => CELLS.map((one) => ({ ...one, host })))
  .map((one, i): Case => ({ ...one, seed: 100 * FIRST_SEED + i }))

interface Request {
  readonly kind: GuardedType
  readonly at: number
  point: Point
}

function textOf(value: unknown): string {
  if (value instanceof Uint8Array) return Buffer.from(value).toString()
  if (value instanceof Error) return value.message
  if (typeof value === 'object' && value !== null) return Object.values(value).map(textOf).join()
  return typeof value === 'string' ? value : ''
}

/** The pages of both users, and all that they have received. */
class Visitors {
  readonly requests: Request[] = []
  readonly leaks = new Set<string>()
  /** The index behind the commands that have stored the secrets. */
  from = 1

  constructor(private readonly site: VirtualSite) {}

  page(token: User): Page {
    return this.site.client({ token })
  }

  /** Returns a function that says whether each request has shown the user their own secret. */
  ask(kind: GuardedType, user: User, page: Page, place: string): () => boolean {
    const request: Request = { kind, at: this.site.clock.now(), point: 'sent' }
    const sent = { ticket: this.requests.push(request) - 1, user: otherThan(user) }
    const unserved = new Set(KINDS[kind].ask(page, sent, place, this.from))
    for (const answers$ of unserved) {
      const receive = (value: unknown): void => {
        const text = textOf(value)
        if (text.includes(secretOf(otherThan(user)))) this.leaks.add(`${kind} of ${user}, ${place}`)
        if (text.includes(secretOf(user))) unserved.delete(answers$)
      }
      const next = (value: unknown): void => {
        if (request.point !== 'recheck') request.point = 'answered'
        receive(value)
      }
      const delay = (error: unknown) => (receive(error), this.#later())
      answers$.pipe(retry({ count: 1, delay })).subscribe({ next, error: receive })
    }
    return () => unserved.size === 0
  }

  /** The check of `commits` gets no value, and so no ticket. None begins before its request has arrived. */
  readonly onCheck = (ticket: number | undefined, isRunning: boolean): void => {
    const before = isRunning ? 'sent' : 'check'
    const arrived = this.site.clock.now() - this.site.speed.roundTrip / 2
    const request =
      ticket === undefined
        ? this.requests.find(
            ({ kind, at, point }) => kind === 'commits' && point === before && at < arrived,
          )
        : this.requests[ticket]
    if (request === undefined) return
    const hasAnswer = request.point === 'answered' || request.point === 'recheck'
    if (hasAnswer) request.point = isRunning ? 'recheck' : 'answered'
    else request.point = isRunning ? 'check' : 'passed'
  }

  #later(): Promise<void> {
    return new Promise((resolve) => this.site.clock.after(300, resolve))
  }
}

it('every request that needs a check takes part', () => {
  const guarded = Object.entries(REQUESTS).filter(([, { needs }]) => needs !== 'nothing')
  expect(new Set(TYPES)).toEqual(new Set(guarded.map(([type]) => type)))
})

itSampled(CASES, 5)(
  'no user gets the secret of another across $fault, on the $host of the $server',
  async ({ fault, server, host, seed }) => {
    // Real timers stand still, so that the speed of the host cannot decide where a request waits.
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] })
    onTestFinished(() => void vi.useRealTimers())
    const ticks$ = new Subject<number>()
    const logins = new Logins({
      random: seeded(seed),
      after: (ms, work) => void site.clock.after(ms, work),
      ticks$,
      onCheck: (ticket, isRunning) => visitors.onCheck(ticket, isRunning),
    })
    const site = await VirtualSite.open(PATHS.ip_hash, logins.allow, seed, {
      machine: vault,
      log: false,
      hasHandles: host === 'handle',
    })
    const visitors = new Visitors(site)
    site.home = site[server]
    const leader = () => site.running.get(site.leader)?.node
    const tick = (): void => {
      leader()?.submit({ type: 'tick' }, { applied() {}, failed() {} })
      ticks$.next(0)
    }

    const USERS = ['ann', 'bob'] as const
    const pages = { ann: visitors.page('ann'), bob: visitors.page('bob') }
    for (const name of USERS) {
      const set = { type: 'set', name, value: Buffer.from(secretOf(name)), version: 0 }
      await site.settle(lastValueFrom(leader()!.propose(['coordination', set])))
      visitors.from = (await firstValueFrom(leader()!.status$)).lastIndex + 1
      await site.settle(pages[name].apply({ type: 'open' }))
    }
    const waves = Array.from({ length: WAVES }, (_, wave) => {
      const place = PLACES_IN_REQUESTS[(5 * seed + wave) % PLACES_IN_REQUESTS.length]!
      return TYPES.flatMap((kind) => {
        const { page } = KINDS[kind]
        // A connection costs more than a request, so the users take turns with new pages.
        return (page ? [USERS[(seed + wave) % 2]!] : USERS).map((user) => {
          const own = page ? visitors.page(user) : pages[user]
          return () => visitors.ask(kind, user, own, place)
        })
      })
    })
    await site.pass(200)
    const ticking = interval(20, site.clock).subscribe(tick)
    const points = TYPES.flatMap((kind) => KINDS[kind].waits.map((point) => `${kind} ${point}`))
    const emptyPoints = () => {
      const taken = new Set(visitors.requests.map(({ kind, point }) => `${kind} ${point}`))
      return points.filter((point) => !taken.has(point))
    }
    for (const wave of waves) {
      if (emptyPoints().length === 0) break
      for (const ask of wave) ask()
      await site.pass(10)
    }
    expect(emptyPoints()).toEqual([])

    await FAULTS[fault]!(site, logins)
    // Only now, because a stop that waits for a slow check sends no last answers.
    logins.isFlaky = true
    await site.pass(150)
    ticking.unsubscribe()
    logins.isFlaky = false
    // A check that takes too long has answered by then.
    await site.pass(5_200)
    site.home = site.leader
    const last = TYPES.map((kind) => visitors.ask(kind, 'ann', visitors.page('ann'), 'a field'))
    await site.until(() => visitors.leaks.size > 0 || last.every((isServed) => isServed()), 20_000)
    expect([...visitors.leaks]).toEqual([])
  },
)
