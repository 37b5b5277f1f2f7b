// @module-tag search
// A command never changes its user. Many pages of Ann make the same calls, and Bob logs in on another one in each turn.
// So his token or cookie meets each call at every point where it waits.
import { interval, lastValueFrom, map, take } from 'rxjs'
import { expect } from 'vitest'
import { combine, defineMachine, Overloaded } from 'rxraft'
import type { Caller } from 'rxraft/client/websocket'
import { coordinate, coordination } from 'rxraft/coordination'
import { propose } from 'rxraft/operators'
import { seeded } from '../../../../extensions/testing/seeded.ts'
import { itSampled } from '../../../support/releaseTier.ts'
import { credentialOf, TOKENS, userIn } from './jwt.ts'
import { PATHS, VirtualSite } from './virtualSite.ts'
import { FIRST_SEED } from '../../../support/searches.ts'

interface Draft {
  readonly author: string
  user?: string | undefined
}

const app = defineMachine({
  initial: [] as string[],
  commands: { save: (all, { author, user }: Draft) => [[...all, `${author} as ${user}`], user] },
  queries: { all: (all) => all },
})
const machine = combine({ app, ...coordination }, { main: 'app' })

const PAGES = 20
const TURN_MS = 20

/** What the calls of Ann meet. */
const WAITS = [
  'the first connection and a session',
  'a rate limit',
  'an expired token',
  'an outage',
  'a lost answer',
] as const

/** `named`: the check of the server names the user. */
const LOGINS = ['JWTs', 'opaque tokens', 'cookies', 'named tokens', 'named cookies'] as const

const CASES = (['node', 'handle'] as const)
  .flatMap((host) =>
    WAITS.flatMap((wait) =>
      LOGINS.flatMap((kind) => ['with', 'without'].map((call) => ({ host, wait, kind, call }))),
    ),
  )
  .map((one, i) => ({ ...one, seed: 100 * FIRST_SEED + i }))

itSampled(CASES, 17)(
  'no command of Ann runs as Bob after $wait, with $kind, $call reconnect(), on a $host',
  async ({ host, wait, kind, call, seed }) => {
    const random = seeded(seed)
    const issue = kind === 'JWTs' ? TOKENS.JWT : TOKENS.opaque
    const pause = (ms: number) => new Promise<void>((resolve) => site.clock.after(ms, resolve))
    const ended = new Set<string | undefined>()
    const leaks: string[] = []
    let isLimited = false
    let isDown = false

    async function check(value: unknown, { request }: Caller) {
      const token = credentialOf(request!)
      await pause(30 * random())
      if (ended.has(token)) return 'log in first'
      if (isLimited && random() < 0.5) return new Overloaded('slow down')
      const user = userIn(token)
      if (!Array.isArray(value)) (value as Draft).user = user
      // Only Ann uses coordination, whose probes belong to no user.
      else if (
        user !== 'ann' &&
        ['add', 'set', 'limit', 'setSchedule'].includes((value[1] as { type: string }).type)
      )
        leaks.push(JSON.stringify(value))
      return true
    }
    const site = await VirtualSite.open(
      PATHS['round robin'],
      {
        async checkRequest(request) {
          await pause(20)
          if (isDown) throw new Error('the database is down')
          const token = credentialOf(request)
          if (ended.has(token)) return 'log in first'
          return kind.startsWith('named') ? { user: userIn(token)! } : undefined
        },
        allow: { command: check, query: () => true, watch: () => true },
      },
      seed,
      { machine, log: false, hasHandles: host === 'handle' },
    )
    const scheduler = site.clock

    const pages = Array.from({ length: PAGES }, (_, number) => {
      const storage = { token: issue('ann'), reads: 0 }
      // Half of the functions are slow, and read the storage last. No client knows the user before its first token.
      const isSlow = (number + seed) % 2 === 0
      const token = () => {
        if (!isSlow) return storage.token
        const early = storage.reads++ < 1 ? storage.token : undefined
        return pause(30).then(() => early ?? storage.token)
      }
      const options = { maxInFlight: 2, backoff: [40, 80] } as const
      const client = kind.endsWith('cookies')
        ? site.client(options, undefined, () => `id=${storage.token}`)
        : site.client({ token, ...options })
      const save = (author: string) => client.apply({ type: 'save', author })
      return { client, storage, save, jobs: coordinate(client, { scheduler }) }
    })
    if (wait !== 'the first connection and a session')
      await site.settle(Promise.all(pages.map(({ save }) => save('ann'))))

    const cut = () => site.dials.forEach((it) => it.cut())
    isLimited = wait === 'a rate limit'
    if (wait === 'an outage') [isDown] = [true, cut()]
    if (wait === 'a lost answer') scheduler.after(50, cut)
    if (wait === 'an expired token')
      for (const { storage } of pages) [, storage.token] = [ended.add(storage.token), issue('ann')]
    scheduler.after((PAGES / 2) * TURN_MS, () => (isDown = false))

    const drafts$ = interval(2 * TURN_MS, scheduler).pipe(
      take(PAGES),
      map(() => ({ type: 'save', author: 'ann' })),
    )
    const calls = pages.flatMap(({ client, save, jobs }, number) => {
      const name = `page ${number}`
      return [
        ...[1, 2, 3].map(() => save('ann')),
        lastValueFrom(drafts$.pipe(propose(client, { outcomes: true }))),
        jobs.queue(name).add('mail'),
        jobs.queue(name).setSchedule('daily', { every: 86_400_000 }, 'report'),
        jobs.shared(name, 0).update((it) => pause(60).then(() => it + 1)),
        jobs.limit(name, { per: 1_000, max: 9 }),
      ]
    })
    const ends = Promise.allSettled(calls)
    for (const { client, storage } of pages) {
      // A logout need not end the token at once.
      if (random() < 0.7) ended.add(storage.token)
      storage.token = issue('bob')
      if (call === 'with') client.reconnect()
      await site.pass(TURN_MS)
    }
    isLimited = false
    const kinds = new Set((await site.settle(ends)).map(({ status }) => status))

    for (const { client } of pages) client.reconnect()
    const users = await site.settle(Promise.all(pages.map(({ save }) => save('bob'))))
    const log = await site.settle(pages[0]!.client.read({ type: 'all' }))
    expect(leaks).toEqual([])
    expect(new Set(log as string[])).toEqual(new Set(['ann as ann', 'bob as bob']))
    expect(new Set(users)).toEqual(new Set(['bob']))
    expect(kinds).toContain('rejected')
  },
)
