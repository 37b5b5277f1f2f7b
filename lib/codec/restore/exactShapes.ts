// An object that gets its fields one by one has spare slots, and from 20 fields on it is a hash table of six times the
// size. `JSON.parse` is the only way without `eval` to get the exact layout of a literal.
import type { RecordShape } from '../builders.ts'
import { hashOf } from './sharedTexts.ts'

/** A literal with more fields is a hash table too. */
export const MAX_EXACT_FIELDS = 127

/** The hashes of recent shapes. Objects that serve as maps have ever new keys, so it keeps no names. */
const seen = /* @__PURE__ */ new Int32Array(16_384)

/** The first object of a shape is an ordinary one: a layout for a single object takes more than it saves. */
export function exactShape(names: readonly string[]): RecordShape {
  const hash = names.reduce((sum, name) => hashOf(name, sum), names.length)
  const at = hash & (seen.length - 1)
  let isFirst = seen[at] !== hash
  seen[at] = hash
  let json: string | undefined
  const create = (): object => {
    if (!isFirst) return JSON.parse((json ??= emptyJson(names))) as object
    isFirst = false
    return {}
  }
  return { names, create }
}

const emptyJson = (names: readonly string[]): string =>
  `{${names.map((name) => `${JSON.stringify(name)}:null`).join()}}`
