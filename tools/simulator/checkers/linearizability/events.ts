import type { Operation } from './operation.ts'
import { NOTHING, UNSEEN, type Register, type Value } from './register.ts'

/** An operation, prepared for the search. */
export interface SearchOperation {
  readonly operation: Operation
  readonly invoked: number
  /** `Infinity` if its outcome is unknown: it may take effect at any later time, or never. */
  readonly returned: number
  /** Condition on the value before it: equal to `value`, or any other. */
  readonly condition: { readonly type: 'equal' | 'other'; readonly value: Value } | undefined
  /** How it changes the value; `undefined` if it does not. */
  readonly effect: { readonly type: 'set' | 'append'; readonly text: string } | undefined
  /**
   * Equal for operations with the same effect. Of those with unknown outcomes the search tries only the
   * first.
   */
  readonly effectKey: string
  /** Character for this operation in sets. Operations that never overlap may share one. */
  mark: string
}

/** The return of an operation, with those that are open at that time. */
export interface ReturnEvent {
  readonly op: SearchOperation
  /** Operations that were invoked after the previous return. */
  readonly begun: readonly SearchOperation[]
  /** Operations that have not returned before, in the order of their calls. */
  readonly open: readonly SearchOperation[]
}

/** Effect of all writes whose value no operation observed. */
const UNSEEN_EFFECT = 'unseen'

/** All values that operations read or expected. */
export function observedValues(operations: readonly Operation[]): string[] {
  return operations.flatMap(({ request, response }) => {
    const isRead = request.type === 'get' && response.type === 'ok'
    const text = request.type === 'cas' ? request.expected : isRead ? response.value : undefined
    return text === undefined ? [] : [text]
  })
}

/** Leaves out operations that limit nothing: those that failed, and reads without a response. */
export function searchOperations(
  operations: readonly Operation[],
  register: Register,
): SearchOperation[] {
  return operations.flatMap((operation) => {
    const { request, response, invoked } = operation
    const isUnknown = response.type === 'unknown' || operation.returned === undefined
    if (response.type === 'failed' || (isUnknown && request.type === 'get')) return []
    const returned = isUnknown ? Infinity : operation.returned
    return [
      {
        operation,
        invoked,
        returned,
        ...conditionAndEffect(operation, isUnknown, register),
        mark: '',
      },
    ]
  })
}

function conditionAndEffect(
  { request, response }: Operation,
  isUnknown: boolean,
  register: Register,
): Pick<SearchOperation, 'condition' | 'effect' | 'effectKey'> {
  const effectKey = JSON.stringify(request)
  switch (request.type) {
    case 'get': {
      const value = response.type === 'ok' ? register.valueOf(response.value) : NOTHING
      return { condition: { type: 'equal', value }, effect: undefined, effectKey }
    }
    case 'put': {
      const isSeen = register.valueOf(request.value) !== UNSEEN
      const effect = { type: 'set', text: request.value } as const
      return { condition: undefined, effect, effectKey: isSeen ? effectKey : UNSEEN_EFFECT }
    }
    case 'append': {
      const isSeen = register.isSeenIn(request.value)
      const effect = { type: 'append', text: request.value } as const
      return { condition: undefined, effect, effectKey: isSeen ? effectKey : UNSEEN_EFFECT }
    }
    case 'cas': {
      const value = register.valueOf(request.expected)
      // A cas with an unknown outcome either swapped, or had no effect and can be ignored.
      const isSwapped = isUnknown || (response.type === 'ok' && response.swapped === true)
      return isSwapped
        ? {
            condition: { type: 'equal', value },
            effect: { type: 'set', text: request.value },
            effectKey,
          }
        : { condition: { type: 'other', value }, effect: undefined, effectKey }
    }
  }
}

/** Returns, in order. An operation that is invoked at the instant of a return overlaps with it. */
export function returnEvents(ops: readonly SearchOperation[]): ReturnEvent[] {
  const begins = [...ops].sort((a, b) => a.invoked - b.invoked)
  const ends = ops.filter(({ returned }) => returned < Infinity)
  let open: readonly SearchOperation[] = []
  let begin = 0
  return ends
    .sort((a, b) => a.returned - b.returned)
    .map((op) => {
      const begun: SearchOperation[] = []
      while (begin < begins.length && begins[begin]!.invoked <= op.returned) {
        const next = begins[begin++]!
        next.mark = unusedMark([...open, ...begun])
        begun.push(next)
      }
      const moment = { op, begun, open: [...open, ...begun] }
      open = moment.open.filter((other) => other !== op)
      return moment
    })
}

/** A character that no open operation uses. */
function unusedMark(open: readonly SearchOperation[]): string {
  const taken = new Set(open.map(({ mark }) => mark))
  let code = 0x21
  while (taken.has(String.fromCharCode(code))) code++
  return String.fromCharCode(code)
}
