import { createHash } from 'node:crypto'
import fc from 'fast-check'
import { MAX_DEPTH } from '../../../lib/codec/format.ts'
import { msgpack, structuredCodec } from '../../../lib/codec.ts'
import { releasedCommands, releasedStates } from './released.ts'
import { anything, plain } from './values.ts'

const command = msgpack<unknown>()

/** Lists within each other: the bytes of so many, the innermost of which is empty. */
const lists = (depth: number): Uint8Array => new Uint8Array(depth).fill(0x91).fill(0x90, depth - 1)

/** How deep a value may be that is written and read, before anything else is. */
function deepest(): readonly number[] {
  const isRead = (depth: number): boolean => {
    try {
      return command.encode(command.decode(lists(depth))).length === depth
    } catch {
      return false
    }
  }
  return [MAX_DEPTH - 1, MAX_DEPTH, MAX_DEPTH + 1].filter(isRead)
}

/** Stands for all bytes that the codec makes here, and for all that it reads. */
export function digest(): string {
  const hash = createHash('sha256')
  hash.update(JSON.stringify(deepest()))
  const state = structuredCodec()
  for (const value of fc.sample(anything, { numRuns: 200, seed: 3 })) {
    for (const codec of [command, state]) {
      const bytes = codec.encode(value)
      hash.update(bytes).update(codec.encode(codec.decode(bytes)))
    }
  }
  for (const value of fc.sample(plain, { numRuns: 200, seed: 3 })) {
    hash.update(command.encode(command.decode(releasedCommands().encode(value))))
    hash.update(state.encode(state.decode(releasedStates().encode(value))))
  }
  return hash.digest('hex')
}

if (process.argv[2] === 'print') console.log(digest())
