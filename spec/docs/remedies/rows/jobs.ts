import { BehaviorSubject, firstValueFrom, lastValueFrom, NEVER } from 'rxjs'
import { combine } from 'rxraft'
import { coordinate, coordination, type CoordinateOptions } from 'rxraft/coordination'
import { expect } from 'vitest'
import { newSchedule } from '../../../../extensions/coordination/newSchedule.ts'
import { duringTest } from '../../../support/duringTest.ts'
import { gotError, outcomeOf, type Remedy } from '../remedy.ts'
import { Servers, type Options } from '../servers.ts'

async function coordinating(members = 'a', options: Options = {}) {
  const s = new Servers(members, () => ({ machine: combine(coordination), ...options }))
  s.start(members)
  await s.leader()
  const on = (id: string, settings?: CoordinateOptions) => coordinate(s.node(id), settings)
  return { s, on, shop: on('a') }
}

export const jobs: Remedy[] = [
  {
    title: 'a job that failed for good is done after `retry`, once its cause is gone',
    advice: {
      'error job-failed': 'Remove the cause, then call `queue.retry(id)`',
      'notice job-failed': 'Its field `error` says why',
    },
    async follow() {
      const { s, shop } = await coordinating()
      const mails = shop.queue<number, string>('mails')
      let hasRoute = false
      duringTest(mails.work(() => (hasRoute ? 'sent' : Promise.reject(new Error('no route')))))
      const id = await s.done(mails.add(1, { attempts: 1 }))
      await s.fails('job-failed', mails.result(id))
      await s.logs('a', 'job-failed')
      expect((await s.done(mails.get(id)))?.error).toContain('no route')
      hasRoute = true
      await s.done(mails.retry(id))
      expect(await s.done(mails.result(id))).toBe('sent')
    },
  },
  {
    title: 'the result of an older job is found with a higher `keep`',
    advice: { 'error job-not-found': 'raise `keep`' },
    async follow() {
      const { s, shop } = await coordinating()
      const firstOfThree = async (keep: number) => {
        const queue = shop.queue<number, number>(`keeps ${keep}`)
        duringTest(queue.work(({ value }) => value, { keep }))
        const ids = []
        for (const value of [1, 2, 3]) ids.push(await s.done(queue.add(value)))
        await s.pass(2_000)
        return s.done(queue.result(ids[0]!))
      }
      gotError('job-not-found', await outcomeOf(() => firstOfThree(1)))
      expect(await firstOfThree(3)).toBe(1)
    },
  },
  {
    title: 'a result that was too large arrives as its id',
    advice: { 'error result-not-stored': 'store the result elsewhere, and return its id' },
    async follow() {
      const { s, shop } = await coordinating()
      const [queue, report] = [shop.queue<boolean>('reports'), 'x'.repeat(600_000)]
      const stored: string[] = []
      duringTest(queue.work(({ value: isById }) => (isById ? stored.push(report) - 1 : report)))
      await s.fails('result-not-stored', queue.result(await s.done(queue.add(false))))
      const id = await s.done(queue.result(await s.done(queue.add(true))))
      expect(stored[id as number]).toBe(report)
    },
  },
  {
    title: 'a lock that was busy is free later',
    advice: { 'error lock-busy': 'Try again later' },
    async follow() {
      const { s, shop } = await coordinating()
      const holder = shop
        .lock('x')
        .hold(() => NEVER)
        .subscribe()
      await s.pass(100)
      const attempt = () => shop.lock('x').hold(() => 'mine', { wait: 100 })
      await s.fails('lock-busy', attempt())
      holder.unsubscribe()
      await s.pass(100)
      expect(await s.done(attempt())).toBe('mine')
    },
  },
  {
    title: 'a lock outlasts a silence with a higher `sessionTimeout`',
    advice: { 'error claim-lost': 'raise `sessionTimeout`' },
    async follow() {
      const { s, on } = await coordinating('abc')
      const workThroughSilence = async (sessionTimeout: number) => {
        let finish: ((result: string) => void) | undefined
        const work = () => new Promise<string>((resolve) => (finish = resolve))
        const ending = outcomeOf(() =>
          lastValueFrom(on('c', { sessionTimeout }).lock('x').hold(work)),
        )
        await s.until(() => finish)
        s.isolate('c')
        await s.pass(2_000)
        s.heal()
        await s.pass(500)
        finish!('done')
        return s.done(ending)
      }
      gotError('claim-lost', await workThroughSilence(1_000))
      expect(await workThroughSilence(10_000)).toBe('done')
    },
  },
  {
    title: 'a job that lost its worker is done by the next one',
    advice: { 'notice job-lost': 'lost its worker c' },
    async follow() {
      const { s, on, shop } = await coordinating('abc')
      duringTest(
        on('c', { sessionTimeout: 1_000 })
          .queue('video')
          .work(() => NEVER),
      )
      const video = shop.queue('video')
      const id = await s.done(video.add(1))
      await s.pass(500)
      s.crash('c')
      await s.logs('a', 'job-lost')
      s.start('c')
      duringTest(video.work(() => 'cut'))
      expect(await s.done(video.result(id))).toBe('cut')
    },
  },
  {
    title: 'done jobs stay once the limit is higher',
    advice: { 'notice done-jobs-removed': 'raise the limit' },
    async follow() {
      const full$ = new BehaviorSubject(false)
      const { s, shop } = await coordinating('a', { full$ })
      const queue = shop.queue<number, string>('scans')
      duringTest(queue.work(() => 'x'.repeat(50_000)))
      const finish = async () => {
        const ids = await s.done(
          queue.addAll(Array.from({ length: 40 }, (_, value) => ({ value }))),
        )
        await s.done(queue.result(ids.at(-1)!))
        return ids[0]!
      }
      await finish()
      full$.next(true)
      await s.logs('a', 'done-jobs-removed')
      full$.next(false)
      const first = await finish()
      await s.pass(3_000)
      expect(await s.done(queue.result(first))).toHaveLength(50_000)
    },
  },
  {
    title: 'a lower `keep` frees the space of done jobs',
    advice: { 'notice done-jobs-removed': 'lower keep' },
    async follow() {
      const full$ = new BehaviorSubject(false)
      const { s, shop } = await coordinating('a', { full$ })
      const queue = shop.queue<number, string>('scans')
      const finish = async (keep: number) => {
        const worker = queue.work(() => 'x'.repeat(50_000), { keep }).subscribe()
        const ids = await s.done(
          queue.addAll(Array.from({ length: 40 }, (_, value) => ({ value }))),
        )
        await s.done(queue.result(ids.at(-1)!))
        await s.pass(3_000)
        worker.unsubscribe()
      }
      full$.next(true)
      await finish(1_000)
      await s.logs('a', 'done-jobs-removed')
      const { length } = s.notices('a', 'done-jobs-removed')
      await finish(5)
      expect(s.notices('a', 'done-jobs-removed')).toHaveLength(length)
    },
  },
  {
    title: 'a schedule whose times a clock has used up begins again after `unschedule`',
    advice: { 'notice schedule-ahead': 'Correct the wrong clock, then call unschedule("x")' },
    async follow() {
      const { s, on } = await coordinating()
      const { clock } = s.cluster
      let [error, firings] = [0, 0]
      const scheduler = {
        isVirtual: true,
        now: () => clock.now() + error,
        schedule: clock.schedule.bind(clock),
      }
      const shop = on('a', { scheduler })
      const schedule = shop
        .schedule('x', '* * * * * *', { missed: 'all' })
        .subscribe(() => firings++)
      await s.until(() => firings)
      error = 90_000
      await s.until(() => firings > 90)
      error = 0
      await s.logs('a', 'schedule-ahead')
      firings = 0
      await s.done(shop.unschedule('x'))
      await s.until(() => firings > 1)
      schedule.unsubscribe()
    },
  },
  {
    title: 'a stored schedule whose zone the servers lack fires with another zone',
    advice: { 'notice schedule-unreadable': 'call setSchedule with a timing that it knows' },
    async follow() {
      const { s, shop } = await coordinating()
      const [queue, when] = [shop.queue('q'), '* * * * * *']
      await s.done(queue.deleteSchedule('x'))
      // As a client with later data of time zones would send it.
      const sent = newSchedule('q', 'x', when, 1, { timeZone: 'Mars/Base' })
      await s.done(s.node('a').apply(['coordination', sent]))
      await s.logs('a', 'schedule-unreadable')
      await s.done(queue.setSchedule('x', when, 2, { timeZone: 'Europe/Berlin' }))
      expect(await s.done(firstValueFrom(queue.work(() => 0)))).toMatchObject({ value: 2 })
    },
  },
  {
    title: 'a schedule goes on while a wall clock is outvoted, and after its correction',
    advice: { 'notice clock-outvoted': 'Correct the clock of this host' },
    async follow() {
      const { s, on } = await coordinating('abc')
      const { clock } = s.cluster
      let error = 86_400_000
      const scheduler = {
        isVirtual: true,
        now: () => clock.now() + error,
        schedule: clock.schedule.bind(clock),
      }
      const lags: number[] = []
      for (const id of 'bc') on(id)
      const schedule = on('a', { scheduler })
        .schedule('x', '* * * * * *')
        .subscribe(({ due }) => lags.push(clock.now() - due.getTime()))
      await s.logs('a', 'clock-outvoted')
      error = 0
      await s.until(() => lags.length > 2)
      expect(lags.filter((lag) => lag < 0 || lag > 1100)).toEqual([])
      schedule.unsubscribe()
    },
  },
]
