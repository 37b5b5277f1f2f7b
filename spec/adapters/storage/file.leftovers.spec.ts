import { describe, expect, it } from 'vitest'
import { verify } from '../../../adapters/storage/file.ts'
import { entriesOf, logAfter, reopen } from '../../../extensions/testing/laws/storage/run.ts'
import {
  directoryWith,
  expectRefusal,
  logs,
  madeOnce,
  open,
  saves,
  segmentsIn,
  SNAPSHOT,
  without,
} from './compactedLog.ts'

// Each segment has three entries, and the snapshot ends within segment 7. The compaction has deleted segments 1 to 5.
const made = madeOnce()
const nameOf = (number: number) => `${String(number).padStart(8, '0')}.log`
const whole = (number: number) => ({ [nameOf(number)]: made.whole[nameOf(number)]! })

/** The segment as a copy has it that was made when it had so many bytes. */
const upTo = (bytes: number, number: number) => ({
  [nameOf(number)]: Buffer.from(made.whole[nameOf(number)]!).fill(0, bytes),
})
const [HEADER, IN_A_RECORD] = [4_096, 8_192]

describe('a copy in two passes', () => {
  it.each([
    ['the first segment', () => whole(1)],
    ['two segments with a gap after each', () => ({ ...whole(1), ...whole(3) })],
    ['an early copy of the segment right before the log', () => upTo(HEADER, 5)],
    ['half a record right before the log', () => upTo(IN_A_RECORD, 5)],
    ['half a record before a gap', () => ({ ...whole(1), ...upTo(IN_A_RECORD, 2) })],
  ])('opens with %s left over, and deletes that', async (_, leftovers) => {
    const path = directoryWith({ ...made.rest, ...leftovers() })
    expect((await verify(path)).problems).toEqual([])
    const { batches, term, vote, isTorn } = await reopen(open(path))
    expect(entriesOf(batches)).toEqual(logAfter(saves).slice(15))
    expect([term, vote, isTorn]).toEqual([9, 'b', undefined])
    expect(segmentsIn(path)).toEqual([6, 7, 8, 9, 10].map(nameOf))
  })

  it.each([
    [
      'lacks a segment behind the snapshot',
      () => without({ ...made.rest, ...whole(1) }, nameOf(7)),
      7,
      'is missing',
    ],
    [
      'has an early copy of such a segment',
      () => ({ ...made.rest, ...upTo(HEADER, 7) }),
      7,
      'are missing',
    ],
    [
      'has half a record in such a segment',
      () => ({ ...made.rest, ...upTo(IN_A_RECORD, 7) }),
      7,
      'incomplete',
    ],
    [
      'has no entry behind the gap',
      () => without({ ...made.rest, ...upTo(HEADER, 10) }, nameOf(9)),
      9,
      'is missing',
    ],
    ['lacks the snapshot', () => without({ ...made.rest, ...whole(1) }, SNAPSHOT), 2, 'is missing'],
  ])('is refused if it %s', async (_, files, number, reason) => {
    // A storage that opens such a copy never ends, so this fails sooner.
    expect((await verify(directoryWith(files()))).problems).not.toEqual([])
    await expectRefusal(files(), { file: nameOf(number), reason })
  })

  it('is refused beside a segment of another log, which stays', async () => {
    const files = { ...made.rest, [nameOf(1)]: (await logs()).whole[nameOf(1)]! }
    await expectRefusal(files, { file: nameOf(6), reason: 'another log' })
  })
})
