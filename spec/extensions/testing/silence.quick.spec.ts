// A check that has tested nothing, or would ignore an argument, fails.
import { BehaviorSubject, NEVER, noop, of, throwError } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { combine, defineMachine } from 'rxraft'
import {
  cluster,
  expectLeader,
  expectStream,
  machineLaws,
  slowDisks,
  storageLaws,
  transportLaws,
} from 'rxraft/testing'
import { linearizable } from '../../../tools/simulator/checkers/linearizability/givenHistory.ts'
import { simulate } from '../../../tools/simulator/simulate.ts'
import { expect, it } from 'vitest'

/** Calls as plain JavaScript can. */
const call = (check: (...args: never[]) => unknown, ...args: unknown[]) =>
  check(...(args as never[]))

const run = (test: () => unknown) => new TestScheduler(noop).run(test)

const failing = () => expectStream(throwError(() => new RangeError('taken')))

it.each<[string, () => unknown, string]>([
  [
    'an error of another class',
    () => failing().toBe('#', {}, new TypeError('taken')),
    'expected  TypeError',
  ],
  [
    'an error with another message',
    () => failing().toBe('#', {}, new RangeError('free')),
    'but was   RangeError "taken"',
  ],
  [
    'an error with another field',
    () => failing().toBe('#', {}, Object.assign(new RangeError('taken'), { code: 1 })),
    'the error',
  ],
  [
    'an error in place of the values',
    () => call(failing().toBe, '#', new Error()),
    'third argument',
  ],
  ['an error that is not drawn', () => expectStream(NEVER).toBe('--', {}, 'lost'), 'one with #'],
  ['a value that looks like an error', () => expectStream(of('#')).toBe('#'), 'the stream'],
  ['a value that looks like time', () => expectStream(of('-')).toBe('--'), 'the stream'],
  ['another byte', () => expectStream(of(200)).toBe('x', { x: 201 }), 'the stream'],
  ['an empty diagram', () => expectStream(new BehaviorSubject('a')).toBe(''), 'the stream'],
  ['marbles of a subscription', () => call(expectStream, NEVER, '^-!'), 'at most 1'],
  ['a stream without toBe', () => expectStream(NEVER), 'compared nothing'],
  ['a leader without toBe', () => expectLeader(cluster(3)), 'compared nothing'],
  ['a second server', () => call(expectLeader, cluster(3), 'a', 'b'), 'at most 2'],
  ['an error of a leader', () => call(expectLeader(cluster(3)).toBe, '-', {}, 'lost'), 'at most 2'],
  ['servers that never run', () => expectLeader(cluster(3)).toBe('---'), 'servers.connect'],
  ['a slow disk of no server', () => cluster(3, { storage: slowDisks('-d', 5) }), 'one of a, b, c'],
])('a marble test fails for %s', (_, test, message) => {
  expect(() => run(test)).toThrow(message)
})

it.each([undefined, new RangeError('taken')])(
  'a marble test passes with the expected error %s',
  (error) => {
    run(() => call(failing().toBe, '#', null, error))
  },
)

async function lawsFor(machine: object, samples: object): Promise<void> {
  const laws: (() => Promise<void>)[] = []
  call(
    machineLaws,
    (_: string, __: object, law: () => Promise<void>) => laws.push(law),
    machine,
    samples,
  )
  for (const law of laws) await law()
}

const counter = defineMachine({
  initial: 0,
  commands: { add: (count) => [count + 1, 0], draw: () => [Math.random(), 0] },
  queries: { count: (count) => count, broken: () => expect.fail('broken') },
})
const add = { type: 'add' }
const commands = [add, add]

it.each([
  ['a misspelt option', counter, { commands, querys: [] }, 'queries'],
  ['a misspelt command', counter, { commands: [add, { type: 'ad' }] }, 'no command "ad"'],
  [
    'a misspelt query',
    counter,
    { commands, queries: [{ type: 'count' }, { type: 'cont' }] },
    'no query "cont"',
  ],
  ['queries that always fail', counter, { commands, queries: [{ type: 'broken' }] }, 'broken'],
  [
    'queries without a handler',
    { initial: 0, apply: () => [0, 0] },
    { commands, queries: [0] },
    'has none',
  ],
  ['a random state that no query shows', counter, { commands: [add, { type: 'draw' }] }, 'state'],
])('the laws of a machine fail for %s', async (_, machine, samples, message) => {
  await expect(lawsFor(machine, samples)).rejects.toThrow(message)
})

it('a right machine keeps its laws without queries', async () => {
  await lawsFor(counter, { commands })
  await lawsFor(combine({ counter }, { main: 'counter' }), { commands })
})

it('the laws of adapters refuse what they would ignore', () => {
  expect(() => call(storageLaws, noop, noop, { module: 'a', execArgs: [] })).toThrow('execArgv')
  expect(() => call(transportLaws, noop, noop, {})).toThrow('at most 2')
})

it.each([
  [{ fault: [] }, 'write faults'],
  [{ faults: { kind: [] } }, 'write kinds'],
  [{ faults: { kinds: ['kill'] } }, 'faults.kinds'],
  [{ faults: [{ at: 1, type: 'kill', id: 'a' }] }, 'faults[0].type'],
  [{ faults: [{ at: 1, type: 'crash', id: 'n1' }] }, 'faults[0].id'],
  [{ workload: { client: 9 } }, 'write clients'],
  [{ administration: { change: 9 } }, 'write changes'],
  [{ application: true, checkers: [] }, 'left out'],
  [{ application: true, subscribers: true }, 'left out'],
])('a simulation refuses %j', (options, message) => {
  expect(() => call(simulate, { nodes: 3, seed: 1, duration: 10, ...options })).toThrow(message)
})

it.each([
  [{ response: { type: 'failed' } }, 'at least 1'],
  [{ response: { type: 'OK' } }, 'response.type'],
  [{ request: { type: 'read', key: 'k' } }, 'request.type'],
  [{ invoked: undefined }, 'invoked'],
])('a history is refused with %o', (fields, message) => {
  const read = {
    client: 1,
    request: { type: 'get', key: 'k' },
    response: { type: 'ok' },
    invoked: 1,
    returned: 2,
  } as const
  expect(linearizable([read]).type).toBe('linearizable')
  expect(() => call(linearizable, [{ ...read, ...fields }])).toThrow(message)
})
