// @module-tag search
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { noop, type Batch } from '../../../../lib/protocol/batch.ts'
import { initialConfiguration } from '../../../../lib/protocol/members.ts'
import { msgpack } from '../../../../lib/codec.ts'
import { createApplication } from '../../../../node/machines/reducer/application.ts'
import type { AppliedRequests } from '../../../../node/machines/common/deduplication.ts'
import { commands, requests } from '../../../operators/support.ts'

/** Writes words down; the fingerprint is what is written. */
const machine = {
  initial: '',
  apply: (written: string, word: string) => [written + word, written.length] as const,
  fingerprint: (written: string) => written || '-',
}

const running = (every: number) => createApplication(machine, msgpack<string>(), every)

const words = ['a', 'b', 'c', 'd', 'e', 'f', 'g']

describe('fingerprints', () => {
  it('fingerprints are taken exactly every `fingerprintEntries` entries, also inside a batch', () => {
    const { apply } = running(3)
    const { results, fingerprints, batch } = apply(commands(1, 1, ...words))
    expect(results).toHaveLength(7)
    expect(results).toEqual(running(100).apply(commands(1, 1, ...words)).results)
    expect(batch.count).toBe(7)
    expect(fingerprints).toMatchObject([
      { index: 3, value: 'abc' },
      { index: 6, value: 'abcdef' },
    ])
    expect(apply(commands(8, 1, 'h')).fingerprints).toBeUndefined()
    expect(apply(noop(9, 2)).fingerprints).toMatchObject([{ index: 9, value: 'abcdefgh' }])
  })

  it('fingerprints do not depend on how entries are batched', () => {
    const whole = running(3).apply(commands(1, 1, ...words)).fingerprints
    fc.assert(
      fc.property(fc.subarray([1, 2, 3, 4, 5, 6]), (cuts) => {
        const { apply } = running(3)
        const parts = [0, ...cuts].map((cut, i): Batch =>
          commands(cut + 1, 1, ...words.slice(cut, cuts[i] ?? 7)),
        )
        expect(parts.flatMap((part) => apply(part).fingerprints ?? [])).toEqual(whole)
      }),
    )
  })

  it('a fingerprint inside a batch of requests does not change their results', () => {
    const session = { index: 1, term: 1 }
    const named = (sequence: number) => ({ session, sequence, lowest: 0 })
    const limits = { sessions: 9, results: 9, entries: 99 }
    const batch = () => requests(1, 1, limits, [named(0), 'a'], [named(0), 'a'], [named(1), 'b'])
    const cut = running(2).apply(batch()) as AppliedRequests<string, number>
    const { fingerprints, ...rest } = cut
    expect(rest).toEqual(running(100).apply(batch()))
    expect(rest.entryResults).toHaveLength(4)
    expect(fingerprints).toMatchObject([
      { index: 2, value: 'a' },
      { index: 4, value: 'ab' },
    ])
  })

  it('fingerprints are taken at the same entries after a snapshot', () => {
    const before = running(3)
    before.apply(commands(1, 1, ...words.slice(0, 4)))
    const { position, next } = before.capture()
    const after = running(3)
    next(
      (bytes, isLast) =>
        after.restore({
          mark: { ...position, members: initialConfiguration(['a']) },
          offset: 0,
          bytes,
          isLast,
        }),
      (error) => expect.unreachable(String(error)),
    )
    expect(after.apply(commands(5, 1, 'e', 'f')).fingerprints).toMatchObject([
      { index: 6, value: 'abcdef' },
    ])
  })

  it('a machine without `fingerprint` has no fingerprints', () => {
    const { initial, apply } = machine
    const app = createApplication({ initial, apply }, msgpack<string>(), 1)
    expect(app.apply(commands(1, 1, 'a'))).not.toHaveProperty('fingerprints')
  })

  it('an invalid fingerprint stops the node', () => {
    const app = createApplication(
      { ...machine, fingerprint: () => 'two words' },
      msgpack<string>(),
      1,
    )
    expect(() => app.apply(commands(1, 1, 'a'))).toThrow('"two words"')
  })
})
