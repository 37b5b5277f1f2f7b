import { concatMap, delay, filter, map, mergeMap, of, pipe, timer } from 'rxjs'
import { seeded } from 'rxraft/testing'
import type { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { duplicate, loss, reorder } from 'rxraft/transport/memory'
import { expect, it } from 'vitest'
import type { Envelope } from '../../../lib/protocol/messages.ts'
import { CHUNK_BYTES, transferSnapshot } from '../../support/snapshotTransfer.ts'

const isChunk = ({ message }: Envelope): boolean => message.type === 'install'

/** The most chunks that have left within one round trip. */
const mostWithin = (sentAt: readonly number[], ms: number): number =>
  Math.max(...sentAt.map((start) => sentAt.filter((at) => at >= start && at < start + ms).length))

it('200 chunks take a few round trips, and each travels once', () => {
  const { ms, sentAt } = transferSnapshot({})
  expect(ms).toBeLessThan(15 * 80)
  expect(sentAt).toHaveLength(200)
})

it.each(['leader', 'learner'])('the window stays within maxInflightBytes of the %s', (server) => {
  const { sentAt } = transferSnapshot({ [server]: { maxInflightBytes: 8 * CHUNK_BYTES } })
  expect(mostWithin(sentAt, 80)).toBe(8)
})

it('a lost chunk travels again, and the transfer stays quick', () => {
  let count = 0
  const { ms } = transferSnapshot({ link: () => filter((it) => !isChunk(it) || ++count !== 50) })
  expect(ms).toBeLessThan(25 * 80)
})

it('the snapshot arrives over a link that loses, repeats and reorders', () => {
  const random = seeded(3)
  const link = (clock: VirtualClock) =>
    pipe(loss(0.03, random), duplicate(0.1, random), reorder(0.2, 30, random, clock))
  expect(transferSnapshot({ link }).ms).toBeLessThan(100 * 80)
})

it('chunks fill a narrow link, and heartbeats wait little behind them', () => {
  let longest = 0
  const link = (clock: VirtualClock) =>
    pipe(
      map((envelope: Envelope) => ({ envelope, at: clock.now() })),
      concatMap((it) => (isChunk(it.envelope) ? of(it).pipe(delay(10, clock)) : of(it))),
      map(({ envelope, at }) => ((longest = Math.max(longest, clock.now() - at)), envelope)),
    )
  expect(transferSnapshot({ link }).ms).toBeLessThan(1.5 * 200 * 10)
  expect(longest).toBeLessThan(250)
})

it('chunks that take longer than an election timeout do not pile up', () => {
  const link = (clock: VirtualClock) => {
    let freeAt = 0
    return mergeMap((envelope: Envelope) => {
      if (!isChunk(envelope)) return of(envelope)
      freeAt = Math.max(freeAt, clock.now()) + 200
      return timer(freeAt - clock.now(), clock).pipe(map(() => envelope))
    })
  }
  const alone = transferSnapshot({ chunks: 20, link, learner: { maxInflightBytes: CHUNK_BYTES } })
  expect(transferSnapshot({ chunks: 20, link }).ms).toBeLessThanOrEqual(alone.ms)
})
