import { asyncScheduler, BehaviorSubject, filter, NEVER, of, startWith, Subject } from 'rxjs'
import type { Members, Step } from 'rxraft'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { memberPages } from '../../../../extensions/admin/access/memberPages.ts'
import { gather } from '../../../../extensions/admin/overview/gather.ts'
import { reportsFrom } from '../../../../extensions/admin/overview/gather/reportsFrom.ts'
import type { Message, Overview } from '../../../../extensions/admin/overview/overview.ts'
import { keysIn } from '../../../../kv/overview.ts'
import { commitsBySecond } from '../../../../extensions/admin/overview/recording/commits.ts'
import type { Commits, Report } from '../../../../extensions/admin/overview/report.ts'
import { watchOverview } from '../../../../extensions/admin/overview/watchOverview.ts'
import { isComplete } from '../../../../cli/cluster/clusterView.ts'
import { members, NOON } from './story.ts'

vi.mock('../../../../extensions/admin/overview/gather/reportsFrom.ts', { spy: true })

beforeEach(() => void vi.useFakeTimers({ now: NOON }))
afterEach(() => void vi.useRealTimers())

const configuration = (addresses: Members['addresses']): Members => ({
  index: 1,
  voters: Object.keys(addresses),
  learners: [],
  outgoing: [],
  witnesses: [],
  addresses,
})

function recordCommits() {
  const step$ = new Subject<Step>()
  const recorded: Commits[] = []
  step$
    .pipe(commitsBySecond(() => 0, asyncScheduler, keysIn))
    .subscribe((commits) => recorded.push(commits))
  let index = 0
  const apply = (length: number, catchUp = 'done'): void => {
    const results = Array.from({ length }, () => ({
      index: ++index,
      command: ['put', `k${index}`],
    }))
    const applied = [{ batch: { term: 1, bytes: new Uint8Array(length) }, results }]
    step$.next({ applied, state: { catchUp } } as unknown as Step)
  }
  return { recorded, apply }
}

it('a restarted server does not report its old entries as new commits', () => {
  const { recorded, apply } = recordCommits()
  apply(500, 'unheard')
  apply(500)
  apply(1)
  vi.advanceTimersByTime(50)
  expect(recorded).toMatchObject([{ count: 1, keys: ['k1001'] }])
})

it('the commits of a second stay in it when the timer is late', () => {
  const { recorded, apply } = recordCommits()
  apply(0)
  apply(100)
  vi.setSystemTime(NOON + 1_003)
  apply(1)
  vi.runAllTimers()
  expect(recorded).toEqual([{ at: NOON + 999, count: 101, bytes: 101, index: 101, term: 1 }])
})

it('a viewer turns to the next server within a second when its own one hangs', () => {
  const gatherers: string[] = []
  const open = (by: string) => NEVER.pipe(startWith<Message>({ type: 'hello', by, at: NOON }))
  const watching = watchOverview(['a', 'b'], open).subscribe(({ by }) => gatherers.push(by))
  vi.advanceTimersByTime(1_000)
  watching.unsubscribe()
  expect(gatherers).toEqual(['a', 'b'])
})

it('a viewer gets nothing that was gathered for one who has left', () => {
  const own$ = new BehaviorSubject<Report>({ at: NOON, facts: { keys: 1 } })
  const node = { id: 'a', members$: of(configuration({})) }
  const message$ = gather({ node, own$, credentials: {} })
  message$.subscribe().unsubscribe()
  own$.next({ at: NOON, facts: { keys: 2 } })
  const messages: Message[] = []
  message$.subscribe((message) => messages.push(message)).unsubscribe()
  expect(messages).toMatchObject([{ type: 'hello' }, { report: { facts: { keys: 2 } } }])
})

it('a second viewer hears of each lost member before the overview is complete', () => {
  const own$ = new BehaviorSubject<Report>({ at: NOON, facts: { members: members('a', 'b') } })
  const node = {
    id: 'a',
    members$: of(configuration({ a: 'a:7001 http://a:8001', b: 'b:7001 http://b:8001' })),
  }
  const ofB$ = new Subject<Report>()
  vi.mocked(reportsFrom).mockReturnValueOnce(ofB$)
  const message$ = gather({ node, own$, credentials: {} })
  const dashboard = message$.subscribe()
  ofB$.next({ at: NOON })
  ofB$.complete()
  const views: Overview[] = []
  watchOverview(['a'], () => message$)
    .pipe(filter(isComplete))
    .subscribe((overview) => views.push(overview))
    .unsubscribe()
  dashboard.unsubscribe()
  expect(views[0]?.servers.b?.lostAt).toBe(NOON)
})

it('only pages of members are trusted, and those of a removed one for 15 more minutes', () => {
  const members$ = new BehaviorSubject(configuration({ a: 'a:7001 http://a:8001' }))
  const isMemberPage = memberPages({ members$ })
  members$.next(configuration({ b: 'b:7001 http://b:8001' }))
  const origins = ['http://a:8001', 'http://b:8001', 'http://b:8002', 'null']
  expect(origins.filter(isMemberPage)).toEqual(['http://a:8001', 'http://b:8001'])
  vi.advanceTimersByTime(15 * 60_000)
  expect(origins.filter(isMemberPage)).toEqual(['http://b:8001'])
})
