import { EMPTY, NEVER, catchError, take } from 'rxjs'
import type { ConsumeOptions } from 'rxraft'
import { expect } from 'vitest'
import { duringTest } from '../../../support/duringTest.ts'
import { copy, gotError, type Remedy } from '../remedy.ts'
import { running, type Servers } from '../servers.ts'

/** Runs the consumer `mailer` on these servers, and returns the commands that it handles. */
export function mailing(s: Servers, ids: string, options: Partial<ConsumeOptions> = {}): unknown[] {
  const handled: unknown[] = []
  for (const id of ids)
    duringTest(
      s
        .node(id)
        .consume('mailer', ({ command }) => handled.push(command), { after: 0, ...options }),
    )
  return handled
}

/** Ends each leader while it handles the command 13, until the consumer pauses. The command 2 waits behind it. */
export async function pause(s: Servers): Promise<string> {
  mailing(s, 'a')
  await s.until(() => s.node('a').consumerStatus()[0]?.lag === 0)
  for (let round = 0; ; round++) {
    let hangs = false
    s.start('a')
    duringTest(
      s
        .node('a')
        .consume('mailer', ({ command }) => (hangs = command === 13) && NEVER, { after: 0 }),
    )
    if (round === 0) for (const command of [13, 2]) await s.apply('a', command)
    await s.until(() => hangs || s.notices('a', 'consumer-paused').length)
    if (!hangs) return s.logs('a', 'consumer-paused')
  }
}

export const FORGETFUL = { maxConsumerLagBytes: 0, snapshotTailBytes: 0 }

/** Lets `a` drop the commands 2 and 0, which the consumer has not handled. Returns the error that the consumer then gets. */
export async function fallBehind(s: Servers): Promise<string> {
  const first = s
    .node('a')
    .consume('mailer', () => undefined, { after: 0 })
    .subscribe()
  await s.until(() => s.node('a').consumerStatus()[0]?.lag === 0)
  first.unsubscribe()
  for (const command of [2, 0]) await s.apply('a', command)
  await s.done(s.node('a').snapshot())
  s.start('a')
  await s.until(() => s.status('a').isCaughtUp)
  if ((await s.leader()) !== 'a') await s.done(s.node(await s.leader()).transfer('a'))
  let error: unknown
  const consumer$ = s.node('a').consume('mailer', () => undefined, { after: 0 })
  duringTest(consumer$.pipe(catchError((cause: unknown) => ((error = cause), EMPTY))))
  await s.logs('a', 'consumer-behind')
  return gotError('consumer-behind', await s.until(() => error)).message
}

const lagging = () => running('abc', (id) => (id === 'a' ? FORGETFUL : {}))

export const consumers: Remedy[] = [
  {
    title: 'a projection that saves the cursor in place of the index goes on without a reset',
    advice: { 'notice index-as-cursor': 'save `event.cursor` in place of `event.index`' },
    async follow() {
      const s = await running('a')
      const next = (after?: string | number) => s.done(s.node('a').follow({ after }).pipe(take(1)))
      const { index, cursor } = await next()
      await s.apply('a', 2)
      expect(await next(index)).toMatchObject({ type: 'reset' })
      await s.logs('a', 'index-as-cursor')
      expect(await next(cursor)).toMatchObject({ type: 'commit', command: 2 })
    },
  },
  {
    title: 'a consumer that fails repeats its commit until the cause is gone',
    advice: { 'notice consumer-failed': 'repeats it until it succeeds' },
    async follow() {
      const s = await running('a')
      let [hasRoute, sent] = [false, 0]
      const send = () => (hasRoute ? sent++ : Promise.reject(new Error('no route')))
      duringTest(s.node('a').consume('mailer', send, { after: 0 }))
      await s.logs('a', 'consumer-failed')
      hasRoute = true
      await s.until(() => sent === 1)
    },
  },
  {
    title: 'a paused consumer handles its commit with a corrected handler, after a resume',
    advice: { 'notice consumer-paused': ['Correct the handler', "resumeConsumer('mailer')"] },
    async follow() {
      const s = await running('a')
      await pause(s)
      s.start('a')
      const handled = mailing(s, 'a')
      await s.done(s.node('a').promises.resumeConsumer('mailer'))
      await s.until(() => handled.join() === '13,2')
    },
  },
  {
    title: 'a paused consumer goes on after the skip that its notice names',
    advice: { 'notice consumer-paused': 'give up the commit with { skip: ' },
    async follow() {
      const s = await running('a')
      const skip = Number(copy(/skip: (\d+)/, await pause(s)))
      await s.done(s.node('a').promises.resumeConsumer('mailer', { skip }))
      await s.until(() => s.node('a').consumerStatus()[0]?.lag === 0)
    },
  },
  {
    title: 'a consumer that is behind loses nothing under a leader that has its commits',
    advice: {
      'error consumer-behind': 'transfer the leadership if another server still has them',
      'notice consumer-behind': 'transfer the leadership',
    },
    async follow() {
      const s = await lagging()
      await fallBehind(s)
      const handled = mailing(s, 'abc')
      await s.done(s.node('a').transfer('b'))
      await s.until(() => handled.join() === '2,0')
    },
  },
  {
    title: 'a consumer that is behind goes on with the option `after` that its error names',
    advice: { 'error consumer-behind': 'give them up with the option { after: ' },
    async follow() {
      const s = await lagging()
      const after = Number(copy(/after: (\d+)/, await fallBehind(s)))
      const handled = mailing(s, 'abc', { after })
      await s.apply('a', 3)
      await s.until(() => handled.at(-1) === 3 && !handled.includes(2))
    },
  },
  {
    title: 'a consumer that is behind goes on after the skip that its error names',
    advice: { 'error consumer-behind': "resumeConsumer('mailer', { skip: " },
    async follow() {
      const s = await lagging()
      const skip = Number(copy(/skip: (\d+)/, await fallBehind(s)))
      const handled = mailing(s, 'abc')
      await s.done(s.node('b').promises.resumeConsumer('mailer', { skip }))
      await s.apply('a', 3)
      await s.until(() => handled.at(-1) === 3 && !handled.includes(2))
    },
  },
  {
    title: "a new consumer of a compacted log begins with `after: 'now'`",
    advice: { 'notice consumer-behind': "A new consumer can begin with { after: 'now' }" },
    async follow() {
      const s = await running('a', FORGETFUL)
      await s.done(s.node('a').snapshot())
      mailing(s, 'a')
      await s.logs('a', 'consumer-behind')
      s.start('a')
      await s.leader()
      const handled = mailing(s, 'a', { after: 'now' })
      await s.apply('a', 3)
      await s.until(() => handled.join() === '3')
    },
  },
  {
    title: 'a consumer that is out of use holds nothing back once it is forgotten',
    advice: { 'notice consumer-behind': ['If it is out of use', 'forgetConsumer('] },
    async follow() {
      const s = await running('a', { ...FORGETFUL, snapshotEntries: 5 })
      const write = async () => {
        for (let i = 0; i < 12; i++) await s.apply('a')
      }
      const unused = s
        .node('a')
        .consume('mailer', () => undefined, { after: 0 })
        .subscribe()
      await s.until(() => s.node('a').consumerStatus()[0]?.lag === 0)
      unused.unsubscribe()
      await write()
      await s.logs('a', 'consumer-behind')
      await s.done(s.node('a').promises.forgetConsumer('mailer'))
      s.start('a')
      await write()
      expect([s.node('a').consumerStatus(), s.notices('a', 'consumer-behind')]).toEqual([[], []])
    },
  },
]
