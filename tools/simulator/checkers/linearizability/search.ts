import { VisitedStates, withMark, withoutMark, type SearchState } from './configuration.ts'
import {
  returnEvents,
  searchOperations,
  observedValues,
  type ReturnEvent,
  type SearchOperation,
} from './events.ts'
import type { Operation } from './operation.ts'
import { NOTHING, Register, type Value } from './register.ts'

/** Steps after which the search stops: a few seconds. */
const MAX_STEPS = 1_000_000

/** Number of later reads that the search looks ahead to. */
const LOOKAHEAD = 6

export interface SearchResult {
  readonly type: 'linearizable' | 'violation' | 'undecided'
  readonly message: string
}

/** A state of the search before the return with the number `at`. */
interface Node {
  readonly at: number
  readonly config: SearchState
}

/**
 * Checks one key by just-in-time linearization (Lowe, 2017): an operation is applied only when the return of
 * an overlapping one requires it. Operations that change nothing are applied as early as possible. The search
 * goes depth first and visits no state twice (Wing and Gong, 1993).
 */
export function search(operations: readonly Operation[]): SearchResult {
  return new Search(operations).run()
}

class Search {
  readonly #register: Register
  readonly #operations: readonly SearchOperation[]
  readonly #returns: readonly ReturnEvent[]
  readonly #visited: readonly VisitedStates[]
  /** Operations that require a certain value, in the order of their returns. */
  readonly #observers: readonly SearchOperation[]
  /** For each return, the first of `#observers` that returns then or later. */
  readonly #nextObserver: readonly number[]
  readonly #sources = new Map<Value, readonly SearchOperation[]>()
  #steps = 0
  /** The operation that could not be explained at the furthest point of the search. */
  #unexplained: { readonly at: number; readonly op: SearchOperation } | undefined

  constructor(operations: readonly Operation[]) {
    this.#register = new Register(observedValues(operations))
    this.#operations = searchOperations(operations, this.#register)
    this.#returns = returnEvents(this.#operations)
    this.#visited = this.#returns.map(() => new VisitedStates())
    const ends = this.#returns.map(({ op }) => op)
    this.#observers = ends.filter(({ condition }) => condition?.type === 'equal')
    let next = 0
    this.#nextObserver = ends.map((op) => (op === this.#observers[next] ? next++ : next))
  }

  run(): SearchResult {
    const start = this.#enter(0, { value: NOTHING, applied: '', appliedUnknown: '' })
    if (this.#returns.length === 0) return { type: 'linearizable', message: '' }
    const path = [this.#successors(start)]
    let furthest = 0
    while (path.length > 0 && this.#steps <= MAX_STEPS) {
      const { value: node, done } = path.at(-1)!.next()
      if (done) path.pop()
      else if (node.at === this.#returns.length) return { type: 'linearizable', message: '' }
      else if (this.#visited[node.at]!.add(node.config)) {
        furthest = Math.max(furthest, node.at)
        path.push(this.#successors(node))
      }
    }
    if (path.length > 0) {
      return { type: 'undecided', message: `undecided after ${MAX_STEPS} steps` }
    }
    const op =
      this.#unexplained?.at === furthest ? this.#unexplained.op : this.#returns[furthest]!.op
    return { type: 'violation', message: `no order explains ${format(op)}` }
  }

  #enter(at: number, config: SearchState): Node {
    const moment = this.#returns[at]
    return { at, config: moment === undefined ? config : this.#applyReads(config, moment.begun) }
  }

  *#successors({ at, config }: Node): Generator<Node, undefined> {
    const moment = this.#returns[at]!
    const { mark } = moment.op
    if (config.applied.includes(mark)) {
      yield this.#enter(at + 1, { ...config, applied: withoutMark(config.applied, mark) })
      return
    }
    const unknown = new Set<string>()
    for (const op of moment.open) {
      if (op.effect === undefined || isApplied(config, op)) continue
      const isUnknown = op.returned === Infinity
      if (isUnknown) {
        if (unknown.has(op.effectKey)) continue
        unknown.add(op.effectKey)
      }
      this.#steps++
      const placed = this.#apply(config, op)
      if (placed === undefined) continue
      const settled = this.#applyReads(placed, moment.open)
      if (isUnknown && !isUseful(config, settled, moment.open)) continue
      if (!this.#isDeadEnd(settled, moment, at)) yield { at, config: settled }
    }
  }

  /** The state after `op`, or `undefined` if the store would have responded differently. */
  #apply(
    { value, applied, appliedUnknown }: SearchState,
    { condition, effect, mark, returned }: SearchOperation,
  ): SearchState | undefined {
    if (condition !== undefined && (condition.type === 'equal') !== (condition.value === value))
      return undefined
    const after =
      effect === undefined
        ? value
        : effect.type === 'set'
          ? this.#register.valueOf(effect.text)
          : this.#register.append(value, effect.text)
    return returned === Infinity
      ? { value: after, applied, appliedUnknown: withMark(appliedUnknown, mark) }
      : { value: after, applied: withMark(applied, mark), appliedUnknown }
  }

  /** Applies all open operations that change nothing and accept the current value. */
  #applyReads(config: SearchState, open: readonly SearchOperation[]): SearchState {
    let settled = config
    for (const op of open) {
      if (op.effect !== undefined || isApplied(settled, op)) continue
      settled = this.#apply(settled, op) ?? settled
    }
    return settled
  }

  /** Whether one of the next reads can no longer find its value. */
  #isDeadEnd(config: SearchState, { op: now, open }: ReturnEvent, at: number): boolean {
    const first = this.#nextObserver[at]!
    const end = Math.min(first + LOOKAHEAD, this.#observers.length)
    for (let i = first; i < end; i++) {
      const observer = this.#observers[i]!
      const { value } = observer.condition!
      if (open.includes(observer) && isApplied(config, observer)) continue
      if (this.#register.canBecome(config.value, value)) continue
      const isLeft = (op: SearchOperation): boolean =>
        op.invoked <= observer.returned &&
        op.returned >= now.returned &&
        !(open.includes(op) && isApplied(config, op))
      if (this.#sourcesOf(value).some(isLeft)) continue
      if (at >= (this.#unexplained?.at ?? 0)) this.#unexplained = { at, op: observer }
      return true
    }
    return false
  }

  /** Operations that set `value` or the beginning of it, latest call first. */
  #sourcesOf(value: Value): readonly SearchOperation[] {
    const known = this.#sources.get(value)
    if (known !== undefined) return known
    const sources = this.#operations
      .filter(
        ({ effect }) =>
          effect?.type === 'set' &&
          this.#register.canBecome(this.#register.valueOf(effect.text), value),
      )
      .sort((a, b) => b.invoked - a.invoked)
    this.#sources.set(value, sources)
    return sources
  }
}

const isApplied = (
  { applied, appliedUnknown }: SearchState,
  { mark, returned }: SearchOperation,
): boolean => (returned === Infinity ? appliedUnknown : applied).includes(mark)

/**
 * Whether applying an operation with an unknown outcome can explain anything: another operation has to
 * observe its effect, or append to it.
 */
function isUseful(
  before: SearchState,
  after: SearchState,
  open: readonly SearchOperation[],
): boolean {
  if (after.applied !== before.applied) return true
  if (after.value === before.value) return false
  return open.some(
    (op) =>
      !isApplied(after, op) &&
      (op.effect?.type === 'append' ||
        (op.condition?.type === 'equal' && op.condition.value === after.value)),
  )
}

function format({ operation }: SearchOperation): string {
  const { client, request, response, invoked, returned } = operation
  const answer = response.type === 'ok' ? response : response.type
  return (
    `${JSON.stringify(request)} of client ${client}, ` +
    `from ${invoked} to ${returned}, answered ${JSON.stringify(answer)}`
  )
}
