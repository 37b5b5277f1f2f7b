import type { Release } from '../../../tools/rig/released.ts'

interface Accepted {
  readonly reason: string
  readonly file: string
  /** The full titles. An empty one stands for a file that does not load. */
  readonly tests: readonly string[]
}

/** The tests of a release that fail with this tree on purpose. */
export const ACCEPTED: Partial<Record<Release, readonly Accepted[]>> = {
  '0.8': [
    {
      reason: '`proposeWhenDue` pauses longer only after a command without progress',
      file: 'spec/operators/proposeWhenDue.spec.ts',
      tests: [
        'proposeWhenDue slows down while the time stays the same, and a new time ends that pause',
      ],
    },
  ],
}
