import type { Machine } from '../../../lib/types/machine.ts'
import type { RaftNode } from '../../../lib/types/node.ts'
import type { RaftOptions } from '../../../lib/options/options.ts'
import type { Request } from '../checkers/observation.ts'

/** A command of the store. */
export type Command = Exclude<Request, { type: 'get' }>

/** Result of a command. */
export interface Written {
  /** For a cas: whether the key had the expected value. */
  readonly swapped: boolean
}

export type Contents = ReadonlyMap<string, string>

/** Query for all keys and values, as text. */
const ALL_KEYS = Symbol('everything')

/** A key, or {@link ALL_KEYS}. */
export type StoreQuery = string | typeof ALL_KEYS

export type StoreMachine = Machine<Contents, Command, Written, StoreQuery, string | undefined>

/** A simulated server, which runs a key-value store. */
export type StoreNode = RaftNode<Command, Written, StoreQuery, string | undefined>

/** Options of a simulated server. */
export type StoreOptions = RaftOptions<Contents, Command, Written, StoreQuery, string | undefined>

/** Returns all keys and values of a server, sorted, as JSON; `undefined` if it cannot answer. */
export function dumpState(node: StoreNode): string | undefined {
  let all: string | undefined
  const asked$ = node.query(ALL_KEYS, { consistency: 'stale' })
  asked$.subscribe({ next: (contents) => (all = contents), error: () => undefined }).unsubscribe()
  return all
}

/** A small key-value store. `append` adds a string to the end of a value. */
export const store: StoreMachine = {
  initial: new Map<string, string>(),
  apply: (contents, command) => {
    const before = contents.get(command.key)
    const after = valueAfter(before, command)
    if (after === before)
      return [contents, { swapped: command.type !== 'cas' || matchesExpected(before, command) }]
    return [new Map(contents).set(command.key, after!), { swapped: true }]
  },
  query: (contents, key) =>
    key === ALL_KEYS ? JSON.stringify([...contents].sort()) : contents.get(key),
  fingerprint: (contents) => {
    let print = 0x811c9dc5
    for (const character of JSON.stringify([...contents].sort())) {
      print = Math.imul(print ^ character.charCodeAt(0), 0x01000193)
    }
    return print >>> 0
  },
  *snapshot(contents) {
    for (const [key, value] of contents) {
      for (let at = 0; at < value.length; at += MAX_PART_LENGTH)
        yield [key, value.slice(at, at + MAX_PART_LENGTH)]
    }
  },
  // Append each part to the existing value: a part that arrives twice is noticed.
  restore: (contents, piece) => {
    const [key, part] = piece as readonly [string, string]
    return new Map(contents).set(key, (contents.get(key) ?? '') + part)
  },
}

/** Characters of a value per piece of a snapshot. Longer values take several pieces. */
const MAX_PART_LENGTH = 200

function valueAfter(before: string | undefined, command: Command): string | undefined {
  switch (command.type) {
    case 'put':
      return command.value
    case 'append':
      return (before ?? '') + command.value
    case 'cas':
      return matchesExpected(before, command) ? command.value : before
  }
}

// The codec turns `undefined` into `null`.
const matchesExpected = (
  before: string | undefined,
  { expected }: Extract<Command, { type: 'cas' }>,
): boolean => (expected ?? undefined) === before
