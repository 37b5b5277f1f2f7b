// @module-tag search
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { store as machine } from '../../../kv/store/machine.ts'
import type { Store } from '../../../kv/store/state.ts'
import type { Command, Condition, Write } from '../../../kv/store/types.ts'
import { recordsByAge } from '../../../kv/store/idempotencyRecords.ts'
import { snapshotPieces, withPiece, type Piece } from '../../../kv/store/snapshot.ts'

const key = fc.oneof(
  fc.constantFrom('a', 'b', 'c', '__proto__', 'a/1', '\u{1f600}', '\ufffd'),
  fc.string({ minLength: 1, maxLength: 5 }),
)

const condition: fc.Arbitrary<Condition> = fc.oneof(
  fc.constantFrom(null, 'absent', 'present'),
  fc.integer({ min: 1, max: 60 }),
)

const life = fc.record({ ttl: fc.integer({ min: 1, max: 20 }), at: fc.nat(40) })

const write: fc.Arbitrary<Write> = fc.oneof(
  fc.tuple(fc.constant('put' as const), key, fc.uint8Array({ maxLength: 9 }), condition),
  fc.tuple(fc.constant('put' as const), key, fc.uint8Array({ maxLength: 9 }), condition, life),
  fc.tuple(fc.constant('delete' as const), key, condition),
)

const command: fc.Arbitrary<Command> = fc.oneof(
  write,
  fc.tuple(fc.constant('time' as const), fc.nat(60)),
  fc.tuple(
    fc.constant('once' as const),
    fc.constantFrom('p', 'q', 'r', 's'),
    fc.constantFrom('1', '2'),
    write,
  ),
)

const commands = fc.array(command, { maxLength: 60 })

/** Applies commands at indexes with gaps. Returns the state and the results. */
function play(state: Store, all: readonly Command[]): { state: Store; answers: unknown[] } {
  const answers = all.map((each) => {
    const [next, result] = machine.apply(state, each, { index: state.index + 2, term: 1 })
    state = next
    return result
  })
  return { state, answers }
}

/** Restores a store from the snapshot of another one. */
function restored(state: Store): Store {
  const all = [...snapshotPieces(state)].map((piece) => structuredClone(piece))
  return all.reduce<Store>((store, piece) => machine.restore!(store, piece), machine.initial)
}

const contents = (state: Store) => {
  const { entries, deadlines, index, now, answers } = state
  return {
    index,
    now,
    deadlines: [...deadlines.ascend()].map(({ key, value }) => [key, value]),
    entries: [...entries.ascend()].map(({ key, value }) => [key, value]),
    answers: [answers.size, ...recordsByAge(answers)],
    fingerprint: machine.fingerprint!(state),
  }
}

/** Creates a store with this number of keys, and this many bytes in each value. */
const filled = (keys: number, bytes: number): Store =>
  play(
    machine.initial,
    Array.from({ length: keys }, (_, i) => ['put', `key ${i}`, new Uint8Array(bytes), null]),
  ).state

describe('snapshots of the store', () => {
  it('a restored store equals the original, and gives the same results to later commands', () => {
    fc.assert(
      fc.property(commands, commands, (before, after) => {
        const { state } = play(machine.initial, before)
        const other = restored(state)
        expect(contents(other)).toEqual(contents(state))
        const [here, there] = [play(state, after), play(other, after)]
        expect(there.answers).toEqual(here.answers)
        expect(contents(there.state)).toEqual(contents(here.state))
      }),
    )
  })

  it('two stores have the same fingerprint if and only if they have the same keys', () => {
    const both = fc.tuple(commands, commands)
    fc.assert(
      fc.property(both, ([some, others]) => {
        const { fingerprint: one, ...left } = contents(play(machine.initial, some).state)
        const { fingerprint: other, ...right } = contents(play(machine.initial, others).state)
        const keysOf = ({ entries, deadlines, now }: typeof left): string =>
          JSON.stringify({ entries, deadlines, now })
        const isSame = keysOf(left) === keysOf(right)
        expect(one === other).toBe(isSame)
      }),
      { numRuns: 500 },
    )
  })

  it('a snapshot may have more keys than fit one piece', () => {
    const state = filled(1000, 1)
    expect([...snapshotPieces(state)]).toHaveLength(1 + 4)
    expect(contents(restored(state))).toEqual(contents(state))
  })

  it('a snapshot of large values has small pieces', () => {
    const sizes = [...snapshotPieces(filled(10, 50_000))].map((piece) =>
      Array.isArray(piece) ? piece.length : 0,
    )
    expect(sizes).toEqual([0, 2, 2, 2, 2, 2])
  })

  it('restoring repairs snapshots of version 0.1.0 that contain a key twice or lack a result', () => {
    const [older, newer] = [new Uint8Array(1), new Uint8Array(2)]
    const outcome = { ok: true, version: 3 } as const
    const answered = { digest: 'd', outcome, at: { index: 3, term: 1 } }
    const all: Piece[] = [
      { index: 7, now: 0 },
      // The second copy of a key may be before or after the first one.
      [
        ['a', newer, 6],
        ['b', older, 3],
        ['a', older, 2],
        ['b', newer, 5],
      ],
      {
        answers: [
          ['p', answered],
          ['q', undefined],
          ['p', answered],
        ],
      },
    ]
    const state = all.reduce<Store>(withPiece, machine.initial)
    expect(contents(state).entries).toMatchObject([
      ['a', { value: newer, version: 6 }],
      ['b', { value: newer, version: 5 }],
    ])
    expect(contents(state).answers).toEqual([1, ['p', answered]])
    expect(contents(restored(state))).toEqual(contents(state))
  })

  it('a snapshot does not change while commands are applied', () => {
    const state = filled(600, 1)
    const taking = snapshotPieces(state)
    const all = [taking.next().value!]
    play(state, [
      ['put', 'key 599', new Uint8Array(2), null],
      ['delete', 'key 5', null],
    ])
    for (const piece of taking) all.push(piece)
    expect(contents(all.reduce<Store>(withPiece, machine.initial))).toEqual(contents(state))
  })
})
