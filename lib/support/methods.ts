import type { NodePromises } from '../types/awaitable.ts'
import type { ChangeProgress, ProposalProgress, RaftNode } from '../types/node.ts'

/** What holds for each call of one method of a node. */
export interface MethodRow {
  /** The place of the options among the arguments, and their names. */
  readonly options?: readonly [at: 0 | 1 | 2, names: string]
  /** Gives a cold method its twin in `node.promises`, which resolves with this function of the last value. */
  readonly promise?: (last: never) => unknown
  /** What to write in place of awaiting a cold method. Default: its twin, if it has one. */
  readonly instead?: string
  /**
   * What a stopping node does with a new call. It `serves` it, or `delays` it until the consumers are done, or refuses it
   * with `Stopped`: it `rejects` the promise, `errors` the Observable, or `fails` the observer.
   */
  readonly stop: 'serves' | 'delays' | 'rejects' | 'errors' | 'fails'
}

type Node = RaftNode<never, never>

export type MethodName = {
  [K in keyof Node]: Node[K] extends (...values: never) => unknown ? K : never
}[keyof Node]

type Rows = Record<MethodName, MethodRow> &
  Record<keyof NodePromises<never, never>, Required<Pick<MethodRow, 'promise'>>>

const same = (value: unknown): unknown => value

const indexOf = (step: ChangeProgress): number => (step.type === 'done' ? step.index : 0)

function outcomeOf(step: Extract<ProposalProgress<unknown>, { type: 'applied' | 'abandoned' }>) {
  if (step.type === 'abandoned') throw step.reason
  return { index: step.index, term: step.term, result: step.result }
}

const PLAN = 'voters learners witnesses remove addresses priorities wantedVoters expected'

/** One row for each method of a node. A method without a row does not compile. */
export const METHODS = {
  apply: { options: [1, 'signal timeout onQueued'], stop: 'rejects' },
  ready: { options: [0, 'signal'], stop: 'serves' },
  propose: {
    options: [1, 'timeout request'],
    promise: outcomeOf,
    instead: 'await node.apply() instead',
    stop: 'errors',
  },
  query: {
    options: [1, 'consistency timeout'],
    instead: 'await node.read() instead',
    stop: 'errors',
  },
  readIndex: { options: [0, 'consistency timeout'], promise: same, stop: 'errors' },
  submit: { options: [2, 'request encoded ordered forward'], stop: 'fails' },
  follow: { options: [0, 'after includeFailed signal query'], stop: 'serves' },
  consume: {
    options: [2, 'after includeFailed results retryDelay'],
    instead: 'call subscribe() on it',
    stop: 'serves',
  },
  change: { options: [0, PLAN], promise: indexOf, stop: 'delays' },
  transfer: { promise: same, stop: 'delays' },
  upgrade: { options: [1, 'timeout force'], promise: same, stop: 'serves' },
  backup: { options: [0, 'consistency timeout signal store'], stop: 'serves' },
  verify: { options: [0, 'timeout'], promise: same, stop: 'serves' },
  repair: { options: [0, 'from timeout'], promise: same, stop: 'serves' },
  stop: { options: [0, 'timeout snapshot'], stop: 'serves' },
  resumeConsumer: { options: [1, 'skip'], promise: same, stop: 'serves' },
  forgetConsumer: { promise: same, stop: 'serves' },
  session: { promise: same, stop: 'serves' },
  snapshot: { promise: same, stop: 'serves' },
  seal: { promise: same, stop: 'serves' },
  connect: { stop: 'serves' },
  onStop: { stop: 'serves' },
  history: { stop: 'serves' },
  callCounts: { stop: 'serves' },
  select: { stop: 'serves' },
  liveQuery: { stop: 'serves' },
  consumers: { stop: 'serves' },
  consumerStatus: { stop: 'serves' },
} satisfies Rows

/** The names of the options of each method that has some. */
export const METHOD_OPTIONS = Object.fromEntries(
  Object.entries<MethodRow>(METHODS).flatMap(([name, { options }]) =>
    options ? [[`node.${name}`, options[1]]] : [],
  ),
) as Record<`node.${MethodName}`, string>
