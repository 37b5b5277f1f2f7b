import { expect, it } from 'vitest'
import { msgpack } from '../../../lib/codec.ts'
import { memoryOf } from '../../../lib/codec/memory.ts'
import { pack, type Batch } from '../../../lib/protocol/batch.ts'
import { commitsIn } from '../../../node/machines/commandsIn.ts'
import { DecodedCommands } from '../../../node/machines/decodedCommands.ts'

const codec = msgpack<unknown>()
const many = (value: unknown): unknown[] => Array<unknown>(100).fill(value)

function batchOf(index: number, commands: readonly unknown[]): Batch {
  const bytes = pack(commands.map((command) => codec.encode(command)))
  return { index, term: 1, kind: 'command', count: commands.length, bytes }
}

/** The budget has room for one command of a hundred empty objects. */
const withSmallBudget = () => Object.assign(new DecodedCommands(codec), { budget: 10_000 })

it.each<[string, unknown]>([
  ['numbers', 1],
  ['texts', 'a text'],
  ['empty objects', {}],
  ['numbers as keys', { 200: 7, 404: 1 }],
  ['numbers as keys beside a date', { 1000: new Date(0) }],
  ['binary values', new Uint8Array(1)],
  ['errors', new Error()],
  ['regular expressions', /\p{L}/u],
])('the rough measure of %s misses little of the estimate', (_, value) => {
  const bytes = codec.encode(many(value))
  const commands = new DecodedCommands(codec)
  commands.decode(bytes, 0, bytes.length)
  expect(commands.memory).toBeGreaterThan(0.8 * memoryOf(bytes, 0, bytes.length, 'command'))
})

it('commits hold large commands only within the budget, until their readers have them', () => {
  const commands = withSmallBudget()
  const held = (index: number, ...all: unknown[]) =>
    commitsIn(batchOf(index, all), commands).map((commit) => !commands.onDemandOf(commit))
  expect(held(1, 'small', many({}), many({}), 'small')).toEqual([true, true, false, true])
  commands.release(1)
  expect(held(5, many({}))).toEqual([false])
  commands.release(2)
  expect(held(6, many({}))).toEqual([true])
})

it('a commit that has only bytes behaves like any other', () => {
  const all = [many([0]), many([1]), [new Uint8Array([7]), ...many([2])]]
  const commits = commitsIn(batchOf(1, all), withSmallBudget())
  const expected = all.map((command, i) => ({ index: i + 1, term: 1, command }))
  const last = commits[2]!
  expect(last.command).toBe(last.command)
  ;(last.command as [Uint8Array])[0].fill(0)
  expect(structuredClone(commits)).toEqual(expected)
  expect(Object.assign(last, { command: 'other' }).command).toBe('other')
})
