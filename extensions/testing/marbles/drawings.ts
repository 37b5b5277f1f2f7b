import type { Millis, NodeId } from '../../../lib/protocol/types.ts'

/** A value of a diagram, at its time on the scheduler's clock. */
export type Marble = readonly [at: Millis, value: unknown]

/** One call of `network`, `cuts` or `slowDisks`. */
export interface Drawing {
  readonly call: string
  readonly picture: string
  readonly marbles: readonly Marble[]
  isPlayed: boolean
}

/** One call of `expectLeader`. */
export interface LeaderDiagram {
  readonly ids: readonly NodeId[]
  readonly id: NodeId | undefined
  readonly until: Millis
  readonly lastLeader: () => NodeId | undefined
}

/** One diagram of `expectLeader`, `expectStream` or `expectObservable`, on the scheduler's clock. */
export interface Expected {
  readonly lastMarbleAt: Millis
  readonly until: Millis
  /** Unknown for `expectObservable`, which compares only after the run. */
  readonly stream?: { readonly hasEnded: boolean; holdsSoFar(): boolean }
}

/** Which of `network`, `cuts` and `slowDisks` has drawn an input, or one of its values. */
export const drawnBy = /* @__PURE__ */ new WeakMap<object, string>()

/** The marbles of the inputs that those three have drawn. */
export const drawnMarbles = /* @__PURE__ */ new WeakMap<object, readonly Marble[]>()

/** What `hot()` and `cold()` of RxJS return. */
interface TestObservable {
  readonly messages: readonly {
    readonly frame: Millis
    readonly notification: { readonly kind: string; readonly value?: unknown }
  }[]
}

export const isTestObservable = (input: unknown): input is TestObservable =>
  'logSubscribedFrame' in Object(input)

export const isHot = (input: unknown): boolean => isTestObservable(input) && 'next' in input

/** The marbles of a diagram, or `undefined` for any other stream. Those of RxJS count from `start`. */
export const marblesOf = (input: unknown, start: Millis = 0): readonly Marble[] | undefined =>
  isTestObservable(input)
    ? input.messages
        .filter(({ notification }) => notification.kind === 'N')
        .map(({ frame, notification }) => [start + frame, notification.value])
    : drawnMarbles.get(input as object)
