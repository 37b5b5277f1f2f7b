import { TransferFailed } from 'rxraft'
import { TestScheduler } from 'rxjs/testing'
import { describe, expect, it } from 'vitest'
import { gracefulShutdown } from '../../../kv/serve/membership/shutdown.ts'
import { logLine } from '../../../extensions/admin/monitoring/logLine.ts'

/** Expects these log lines. The marbles say when the transfer and the snapshot end. */
function expectWords(
  { transfer, snapshot }: { readonly transfer: string; readonly snapshot: string },
  words: string,
): void {
  const scheduler = new TestScheduler((actual, expected) => expect(actual).toEqual(expected))
  scheduler.run(({ cold, expectObservable }) => {
    const node = {
      transfer: () => cold(transfer, { b: 'b' }, new TransferFailed('nobody', undefined)),
      snapshot: () => cold(snapshot, { n: 7, z: 0 }, new Error('the node is stopped')),
    }
    expectObservable(gracefulShutdown(node, 5)).toBe(words, {
      b: logLine('leadership-transferred', 'transferred leadership to b'),
      n: logLine('snapshot-taken', 'took a snapshot up to index 7'),
      t: logLine('snapshot-failed', 'took no final snapshot: Timeout has occurred'),
      s: logLine('snapshot-failed', 'took no final snapshot: the node is stopped'),
    })
  })
}

describe('a graceful shutdown', () => {
  it('a server transfers leadership and then takes a snapshot before it stops', () => {
    expectWords({ transfer: '--(b|)', snapshot: '---(n|)' }, '--b--(n|)')
  })

  it('a server takes a snapshot even if no other one can lead', () => {
    expectWords({ transfer: '--#   ', snapshot: '---(n|)' }, '-----(n|)')
  })

  it('a server waits for a slow disk only for a limited time before it stops', () => {
    expectWords({ transfer: '#     ', snapshot: '-------(n|)' }, '-----(t|)')
  })

  it('a server reports no snapshot if there was nothing to cover', () => {
    expectWords({ transfer: '#     ', snapshot: '-(z|)' }, '-|')
  })

  it('a server stops even if its node has failed', () => {
    expectWords({ transfer: '#     ', snapshot: '#' }, '(s|)')
  })
})
