// A consumer gets the same result before and after a restart, or stops.
import { noop } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { ConsumerBehind } from '../../../node/main.ts'
import { sessionPieces } from '../../../node/machines/common/sessionPieces.ts'
import { bank } from './support.ts'

class Money {
  readonly #cents = 500
  readonly currency = 'EUR'

  cents(): number {
    return this.#cents
  }
}

class Dto {
  readonly id = 7
}

/** Returns what a consumer gets for one command, or its error. */
function consumed(result: unknown, isRestarted: boolean): unknown {
  const machine = { initial: 0, apply: (n: number, by: number) => [n + 1, by && result] }
  const world = bank({ ids: ['a'], machine: machine as never })
  const seen: unknown[] = []
  const consume = () =>
    world.servers
      .node('a')
      .consume('mailer', noop, { after: 0, results: true })
      .subscribe({
        next: (it) => seen.push(it.result),
        error: (error: unknown) => seen.push(error),
      })
  const first = consume()
  world.write([0])
  world.pass(2_000)
  if (isRestarted) first.unsubscribe()
  world.write([1])
  if (isRestarted) {
    world.run(world.a.snapshot())
    world.restart('a')
    world.pass()
    consume()
  }
  world.pass()
  return seen[1]
}

describe.each([
  ['at once', false],
  ['after a restart', true],
])('%s', (_, isRestarted) => {
  it.each<[string, unknown, unknown]>([
    ['plain data', [new Map([[1, Buffer.of(1)]])], [new Map([[1, Buffer.of(1)]])]],
    ['a URL', { url: new URL('a:b') }, { url: 'a:b' }],
    ['a class with fields', new Dto(), { id: 7 }],
    ['a field of an array', Object.assign([1], { total: 1 }), [1]],
  ])('a consumer gets %s as plain data', (_, result, plain) => {
    expect(consumed(result, isRestarted)).toStrictEqual(plain)
  })

  it.each<[string, unknown, string]>([
    ['a private field', [new Money()], '#cents'],
    ['a function', { call: noop }, 'a function'],
    ['a promise', { done: Promise.resolve() }, '#content'],
  ])('a consumer stops at %s', (_, result, words) => {
    const error = consumed(result, isRestarted)
    expect(error).toBeInstanceOf(ConsumerBehind)
    expect(String(error)).toContain(isRestarted ? 'not kept' : words)
  })
})

it('a snapshot keeps no result for a retry whose copy would lack a private field', () => {
  const results = [new Dto(), new Money()].map((result, i) => [
    i,
    { index: i, term: 1, ok: true, result },
  ])
  const [, , ...pieces] = sessionPieces([{ session: {}, results } as never], 8)
  expect(pieces).toMatchObject([
    { value: expect.any(Uint8Array) as unknown },
    { ok: true, value: undefined },
  ])
})
