// The result of a job is stored alike, or refused alike, whether its handler runs inline or in a thread.
import { runInThisContext } from 'node:vm'
import { expect, it } from 'vitest'
import {
  restoreMarked,
  THREAD_VALUES,
  type Marked,
} from '../../../extensions/coordination/client/threadValues.ts'
import { encodeValue } from '../../../extensions/coordination/client/values.ts'

const sendable = runInThisContext(`(() => {${THREAD_VALUES}; return sendable })()`) as (
  name: string,
  value: unknown,
) => Marked & { readonly result: unknown }

function fromThread(value: unknown): unknown {
  const message = structuredClone(sendable('result', value))
  restoreMarked(message)
  return message.result
}

class Late extends Error {
  override name = 'Late'
}

class NotFound extends Error {
  toJSON(): object {
    return { status: 404 }
  }
}

class Stack extends Array<number> {
  get top(): unknown {
    return this.at(-1)
  }
}

class Card {
  readonly #pin = 1

  has(pin: number): boolean {
    return pin === this.#pin
  }
}

it.each<[string, unknown]>([
  ['containers', [new Map([[1n, new Set([Buffer.of(1)])]]), new Date(5), /a/g, Uint8Array.of(1)]],
  ['an error with toJSON', new NotFound('gone')],
  ['an error with a name', new Late('late')],
  ['a cause', new TypeError('a', { cause: { bytes: Buffer.of(1), error: new NotFound() } })],
  ['a URL', new URL('a:b')],
  ['the books of a library', Object.defineProperty({ a: 1 }, Symbol(), { value: 1 })],
])('a result with %s is stored alike', (_, value) => {
  expect(encodeValue(fromThread({ value }))).toEqual(encodeValue({ value }))
})

it.each<[string, unknown]>([
  ['a DOMException', new DOMException('timed out', 'TimeoutError')],
  ['an AggregateError', new AggregateError([1])],
  ['a field of an error', Object.assign(new Error(), { code: 7 })],
  ['a private field in a cause', new Error('a', { cause: new Card() })],
  ['a getter of an array', Stack.of(1)],
  ['a field of a Map', Object.assign(new Map(), { user: 1 })],
  ['a field of a Date', Object.assign(new Date(0), { zone: 1 })],
  ['a plain object with toJSON', { toJSON: () => 1 }],
  ['a promise', Promise.resolve(1)],
  ['a WeakMap', new WeakMap()],
  ['an iterator', [1].values()],
])('a result with %s is refused alike', (_, value) => {
  expect(() => encodeValue({ value })).toThrow('cannot be replicated')
  expect(() => encodeValue(fromThread({ value }))).toThrow(/no plain data|cloned/)
})
