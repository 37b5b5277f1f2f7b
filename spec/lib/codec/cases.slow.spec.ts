import { describe, expect, it } from 'vitest'
import { message, msgpack, NotReplicable, structuredCodec } from '../../../lib/codec.ts'
import { swapBytes } from '../../../lib/codec/binary.ts'
import { MAX_DEPTH } from '../../../lib/codec/format.ts'
import { releasedCommands, releasedStates } from './released.ts'

const command = msgpack<unknown>()
const sent = (value: unknown): unknown => command.decode(new Uint8Array(command.encode(value)))

class Point {
  constructor(readonly x: number) {}
}

class Money {
  readonly cents = 5
  toJSON(): string {
    return `${this.cents} c`
  }
}

class Floats extends Float32Array {}

const own = JSON.parse('{"__proto__": {"a": 1}, "constructor": 2}') as object

describe('a command arrives as it was proposed', () => {
  it.each([
    ['floats, and none of the memory beside them', Float32Array.of(0.25, 1000)],
    ['a large whole number', 9007199254740993n],
    ['a small one', 1n],
    ['a map', new Map([['a', 1]])],
    [
      'a map by objects',
      new Map<unknown, unknown>([
        [{ id: 1 }, [new Date(0)]],
        [[1], 2],
      ]),
    ],
    ['a set', new Set([1, 'a'])],
    ['minus zero', -0],
    ['no number', NaN],
    ['fields of nothing', { a: undefined, b: null }],
    ['a place where nothing is', [, 1, ,]], // eslint-disable-line no-sparse-arrays
    ['a text that begins with U+FEFF', `\ufeff${'x'.repeat(100)}`],
    ['a field with a name that objects have', own],
    ['a date before 1970', new Date(-1)],
    ['a date that is none', new Date(NaN)],
    ['an error with its cause', new RangeError('far', { cause: new Error('near') })],
    [
      'more fields than 65,535',
      Object.fromEntries(Array.from({ length: 70_000 }, (_, i) => [i, i])),
    ],
  ])('a command arrives as it was proposed: %s', (_, value) => {
    expect(sent(value)).toStrictEqual(value)
  })

  it('a value inside 5,000 arrays arrives as it was proposed', () => {
    expect(depthOf(sent(nested(MAX_DEPTH)))).toBe(MAX_DEPTH)
  })

  it.each([
    ['a buffer', Buffer.from('ab'), Buffer.of(97, 98)],
    ['a class of its own of floats', new Floats([0.5]), Float32Array.of(0.5)],
    ['an object of a class', new Point(3), { x: 3 }],
    ['one that says what it is as JSON', new Money(), '5 c'],
    ['an object without a class', Object.assign(Object.create(null), { a: 1 }), { a: 1 }],
    ['an object that comes twice', [own, own], [own, own]],
  ])('a command arrives as structuredClone or JSON has it: %s', (_, value, expected) => {
    expect(sent(value)).toStrictEqual(expected)
  })

  it('the key `__proto__` arrives unchanged, and keys that older versions renamed keep that name', () => {
    const old = releasedCommands().encode(own)
    expect(Object.keys(command.decode(old) as object)).toEqual(['__proto_', 'constructor'])
    expect(Object.keys(sent(own) as object)).toEqual(['__proto__', 'constructor'])
  })

  it('an error in a command has the same stack on every server', () => {
    expect((sent(new TypeError('no')) as Error).stack).toBe('TypeError: no')
  })
})

describe('a command is refused with its path', () => {
  const cyclic: Record<string, unknown> = { name: 'a' }
  cyclic['self'] = { of: [cyclic] }
  const far: unknown[] = []
  far[4_000_000_000] = 1
  it.each<[string, unknown]>([
    ['command.price: a function cannot be replicated', { price: () => 1 }],
    ['command: a function cannot be replicated', Point],
    ['command.items[1].tag: a symbol cannot be replicated', { items: [1, { tag: Symbol('a') }] }],
    ['command["a b"]: a Promise cannot be replicated', { 'a b': Promise.resolve(1) }],
    [
      'command.traced: a Promise cannot be replicated',
      { traced: Object.assign(Promise.resolve(1), { [Symbol('async_id')]: 7 }) },
    ],
    ['command.cache: a WeakMap cannot be replicated', { cache: new WeakMap() }],
    ['command.get("a").b: a function cannot be replicated', new Map([['a', { b: sent }]])],
    ['command.keys[0]: a function cannot be replicated', new Map([[sent, 1]])],
    [
      'command.values[1]: a function cannot be replicated',
      new Map<unknown, unknown>([
        [1, 1],
        [2, sent],
      ]),
    ],
    ['command.cause: a function cannot be replicated', new Error('a', { cause: sent })],
    [
      'command.text: a text with half of a surrogate pair cannot be replicated',
      { text: 'a😀'.slice(0, 2) },
    ],
    ['command.self.of[0]: a value that contains itself cannot be replicated', cyclic],
    [
      'command: more than 5000 values inside each other cannot be replicated',
      nested(MAX_DEPTH + 1),
    ],
    ['command: a String cannot be replicated', Object('a')],
    ['command.a[1000000]: an array with over 1000000 holes cannot be replicated', { a: far }],
  ])('a command is refused with its path: %s', (message, value) => {
    const error = thrownBy(() => command.encode(value))
    expect(error).toBeInstanceOf(NotReplicable)
    expect(error).toMatchObject({ message, outcome: 'none', retryable: false })
    // What was begun is of no consequence to the next one.
    expect(sent([1])).toEqual([1])
  })
})

describe('a state', () => {
  const state = structuredCodec()
  const restored = (value: unknown): unknown => state.decode(new Uint8Array(state.encode(value)))

  it('a state in a snapshot keeps circular references and shared objects', () => {
    const shared = { a: [1] }
    const list: unknown[] = [shared, new Map([['b', shared]])]
    list.push(new Set([list]), Object.assign(new Error('e'), { cause: list }))
    for (const read of [state, releasedStates()]) {
      const [first, map, set] = read.decode(new Uint8Array(state.encode(list))) as typeof list
      expect(first).toEqual(shared)
      expect((map as Map<string, unknown>).get('b')).toBe(first)
      expect([...(set as Set<unknown[]>)][0]![0]).toBe(first)
    }
    const found = restored(list) as [unknown, unknown, unknown, Error]
    expect(found[3].cause).toBe(found)
  })

  it('a state in a snapshot may be of any depth, and contain functions and lone surrogates', () => {
    expect(restored({ log: sent, text: 'a😀'.slice(0, 2) })).toStrictEqual({
      log: undefined,
      text: 'a\ud83d',
    })
    expect(depthOf(restored(nested(20_000)))).toBe(20_000)
  })

  it('binary values of a restored state have their own memory and keep their class', () => {
    const bytes = state.encode([Buffer.from('ab'), Uint8Array.of(1)])
    const old = releasedStates().encode([Buffer.from('ab'), Uint8Array.of(1)])
    for (const source of [bytes, Buffer.from(bytes), old, Buffer.from(old)]) {
      const found = state.decode(source) as Uint8Array[]
      source.fill(0)
      expect(found).toStrictEqual([Buffer.from('ab'), Uint8Array.of(1)])
    }
    expect(restored({ row: { hash: Buffer.from('ab') } })).toStrictEqual({
      row: { hash: Buffer.from('ab') },
    })
    const inRelease = releasedStates().decode(state.encode(Buffer.from('ab'))) as Uint8Array
    expect([...inRelease]).toEqual([97, 98])
  })
})

it('a message keeps lone surrogates, and older clients read its maps as objects', () => {
  const codec = message<unknown>('result')
  const bytes = codec.encode({ text: '\ud83d', prices: new Map([['a', 1]]) })
  expect(codec.decode(bytes)).toStrictEqual({ text: '\ud83d', prices: new Map([['a', 1]]) })
  expect(releasedCommands().decode(bytes)).toMatchObject({ prices: { a: 1 } })
  expect(() => codec.encode(() => 1)).toThrow('result: a function cannot be replicated')
})

it('a server of the first release stops at a value that it would misread', () => {
  for (const value of [new Map([['a', 1]]), own]) {
    expect(() => releasedCommands().decode(command.encode(value))).toThrow()
  }
})

it('a getter of a value may use the encoder too', () => {
  const value = {
    a: 1,
    get b() {
      return command.encode({ c: this.a })
    },
    d: 'd',
  }
  expect(sent(value)).toEqual({ a: 1, b: command.encode({ c: 1 }), d: 'd' })
})

it('a program can spread the codec and replace its `decode`', () => {
  const { encode, decode } = msgpack<number>()
  expect(decode(encode(1))).toBe(1)
  expect(Object.keys({ ...msgpack() })).toEqual(['encode', 'decode'])
})

it('numbers are stored alike on big-endian platforms', () => {
  expect(swapBytes(Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8), 4)).toEqual(
    Uint8Array.of(4, 3, 2, 1, 8, 7, 6, 5),
  )
})

it('the decoder refuses bytes that end too early or too late', () => {
  const bytes = new Uint8Array(command.encode({ a: [1, 'text', Uint8Array.of(1)], b: 1.5 }))
  for (let end = 0; end < bytes.length; end++) {
    expect(() => command.decode(bytes.subarray(0, end))).toThrow()
  }
  expect(() => command.decode(Uint8Array.of(...bytes, 1))).toThrow()
})

function nested(depth: number): unknown {
  let value: unknown[] = []
  for (let i = 1; i < depth; i++) value = [value]
  return value
}

function depthOf(value: unknown): number {
  let depth = 0
  for (let item = value; Array.isArray(item); item = (item as unknown[])[0]) depth++
  return depth
}

function thrownBy(run: () => unknown): unknown {
  try {
    run()
  } catch (error) {
    return error
  }
  return undefined
}
