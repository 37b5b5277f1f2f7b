import { GROUPS, STATE_BYTES } from './rows.ts'

/**
 * A state of 200 MB in a few large buffers. Commands change only a number, so the garbage collector has
 * nothing to do.
 */
export interface Buffers {
  /** Depends on all commands and their order. */
  readonly sum: number
  readonly groups: readonly Uint8Array[]
}

/** 16 KiB of a group, and their offset in it. */
export type Part = readonly [group: number, start: number, bytes: Uint8Array]

const GROUP_BYTES = STATE_BYTES / GROUPS
const PART_BYTES = 16 * 1024

export const empty: Buffers = { sum: 1, groups: [] }

/** Adds a group if the command is `growth`; otherwise only changes the sum. */
export function apply(state: Buffers, command: Uint8Array): readonly [Buffers, number] {
  const sum = (Math.imul(state.sum, 1_664_525) + 1_013_904_223 + (command[4] ?? 0)) >>> 0
  const { groups } = state
  if (command[4] !== undefined) return [{ sum, groups }, sum]
  const group = new Uint8Array(GROUP_BYTES).fill(groups.length)
  return [{ sum, groups: [...groups, group] }, sum]
}

export function* pieces({ sum, groups }: Buffers): Generator<number | Part, void> {
  yield sum
  for (const [g, group] of groups.entries()) {
    for (let at = 0; at < group.length; at += PART_BYTES) {
      yield [g, at, group.subarray(at, at + PART_BYTES)]
    }
  }
}

/** Adds a piece of a snapshot. Writing in place is safe: nobody else sees the state before it is complete. */
export function restore(state: Buffers, piece: number | Part): Buffers {
  if (typeof piece === 'number') return { ...state, sum: piece }
  const [g, start, bytes] = piece
  const { sum, groups } = state
  const group = groups[g] ?? new Uint8Array(GROUP_BYTES)
  group.set(bytes, start)
  return g < groups.length ? state : { sum, groups: [...groups, group] }
}
