// Refuses an input of a cluster, or one of its values, that cannot mean what its author has drawn.
import { isObservable } from 'rxjs'
import { has } from '../../../lib/options/values.ts'
import { ConfigError, messageOf } from '../../../lib/protocol/errors.ts'
import type { NodeId } from '../../../lib/protocol/types.ts'
import { drawnBy, isTestObservable, marblesOf } from './drawings.ts'

/** Each input of a cluster, with an example of it. */
const STREAMS = {
  crash$: "hot('--a')",
  restart$: "hot('--a')",
  partitions$: "network('--(a|bc)')",
  cuts$: "cuts('--(a>bc)')",
}
const FUNCTIONS = {
  storage: '(id) => memory()',
  link: '(from, to) => latency(1)',
  random: '(id) => seeded(1)',
}

export type StreamName = keyof typeof STREAMS
type FunctionName = keyof typeof FUNCTIONS
export type Inputs = Readonly<Partial<Record<StreamName | FunctionName, unknown>>>

export const STREAM_NAMES = /* @__PURE__ */ Object.keys(STREAMS) as StreamName[]

export const OPTION_OF: Readonly<Record<string, keyof Inputs>> = {
  network: 'partitions$',
  cuts: 'cuts$',
  slowDisks: 'storage',
}

const END_NAME = 'the end of connect()'
const END_EXAMPLE = "hot('100ms |')"

/** Throws on an unknown id: otherwise a typo in a fault would silently have no effect. */
export function checkId(ids: readonly NodeId[], id: unknown): void {
  if (!ids.includes(id as NodeId)) throw new ConfigError('id', id, `one of ${ids.join(', ')}`)
}

export function checkInputs(inputs: Inputs, ids: readonly NodeId[], isInRun: boolean): void {
  for (const name of STREAM_NAMES) {
    const input = inputs[name] ?? []
    // RxJS reads a string as a stream of its characters.
    const isIds = typeof input === 'string' && [...input].every((id) => ids.includes(id))
    if (!isIds) checkStream(name, input, STREAMS[name], isInRun)
  }
  for (const name of Object.keys(FUNCTIONS) as FunctionName[]) {
    const input = inputs[name]
    checkPlace(name, input)
    if (input && typeof input !== 'function')
      throw noFunctionOfId(name, isObservable(input) ? 'a stream' : input)
  }
  for (const [, slow] of marblesOf(inputs.storage) ?? [])
    for (const id of slow as NodeId[]) checkId(ids, id)
}

export function checkEnd(
  end: unknown,
  inputs: Inputs,
  ids: readonly NodeId[],
  isInRun: boolean,
): void {
  checkStream(END_NAME, end, END_EXAMPLE, isInRun)
  if (!isTestObservable(end)) return
  const text = marblesOf(end)!
    .map(([, value]) => (typeof value === 'string' ? value : '?'))
    .join('')
  if (end.messages.length === 0 || /^[\d.]+[ms]/.test(text))
    throw new ConfigError(
      END_NAME,
      text,
      `a diagram with a |, and with spaces around each time, such as ${END_EXAMPLE}`,
    )
  const swapped = STREAM_NAMES.find((name) => isOnlyAnEnd(inputs[name]))
  if (swapped !== undefined && ids.includes(text[0]!))
    throw new ConfigError(END_NAME, text, `swapped with ${swapped}, which draws only an end`)
}

const isOnlyAnEnd = (input: unknown): boolean =>
  isTestObservable(input) && input.messages[0]?.notification.kind === 'C'

function checkStream(name: string, input: unknown, example: string, isInRun: boolean): void {
  checkPlace(name, input)
  if (Object(input) !== input) throw new ConfigError(name, input, `a stream, such as ${example}`)
  if (
    isInRun &&
    (has(input, 'then') || (!isObservable(input) && Symbol.asyncIterator in Object(input)))
  )
    throw new ConfigError(name, 'asynchronous', `a stream in virtual time, such as ${example}`)
}

function checkPlace(name: string, drawn: unknown): void {
  const call = drawnBy.get(drawn as object)
  if (call !== undefined && OPTION_OF[call] !== name)
    throw new ConfigError(name, `drawn with ${call}()`, `given as ${OPTION_OF[call]}`)
}

export function checkValue(name: StreamName, value: unknown, ids: readonly NodeId[]): void {
  checkPlace(name, value)
  if (name === 'crash$' || name === 'restart$') return checkId(ids, value)
  const lists = name === 'partitions$' ? (value ?? []) : value
  const [isRight, expected] =
    name === 'cuts$'
      ? [arePairs, 'a list of [from, to]']
      : [areGroups, 'groups that share no server']
  if (!Array.isArray(lists) || !isRight(lists))
    throw new ConfigError(`a value of ${name}`, value, `${expected}, as from ${STREAMS[name]}`)
  for (const id of lists.flat()) checkId(ids, id)
}

const arePairs = (lists: unknown[]): boolean =>
  lists.every((it) => Array.isArray(it) && it.length === 2)

const areGroups = (lists: unknown[]): boolean => new Set(lists.flat()).size === lists.flat().length

/** How operators fail that get an id in place of their source. */
const NO_SOURCE = /Unable to lift|(pipe|subscribe) is not a function/

/** Calls an option that is a function of ids. An operator is a function too, so only the call tells them apart. */
export function resultOf<T>(name: FunctionName, call: () => T): T {
  try {
    const result = call()
    if (typeof result === 'function') return result
  } catch (error) {
    if (!NO_SOURCE.test(messageOf(error))) throw error
  }
  throw noFunctionOfId(name, call)
}

function noFunctionOfId(name: FunctionName, value: unknown): ConfigError {
  const result = name === 'random' ? 'the generator' : 'the operator'
  return new ConfigError(
    name,
    value,
    `a function of the id that returns ${result}, such as ${FUNCTIONS[name]}`,
  )
}
