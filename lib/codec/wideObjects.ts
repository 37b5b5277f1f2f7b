// V8 turns an object into a hash table of six times the size when it gets its 20th field by a computed key, unless an
// object of that shape is alive. So this keeps one for each recent shape, and the decoders stay as fast as they are.
import { isTable } from '../protocol/support/tableMark.ts'
import { isPlainObject } from '../protocol/support/values.ts'
import { decoded } from './decode.ts'
import { partsOf } from './memory.ts'

const WIDE_FIELDS = 20

/** Objects that serve as maps have ever new keys, and clients can send any. These bound the models to a few megabytes. */
const [MAX_SHAPES, MAX_FIELDS, MAX_CHARACTERS] = [128, 127, 4096]

/** The search of one value ends after this many parts, because the rows of a list repeat their shapes. */
const MAX_PARTS = 256

/** A search costs a third of decoding, so only one value in this many bytes gets one. A prime meets each of a cycle of commands. */
const SEARCH_BYTES = 8191
let unsearchedBytes = 0

/** By the joined names. A shape gets its model when it occurs again. */
const models = new Map<string, object | undefined>()

/** Makes the codec decode compact objects from now on. A web page leaves this file out of its bundle. */
export function compactWideObjects(): void {
  decoded.learnShapes ??= learnShapes
}

function learnShapes(root: unknown, bytes: number): boolean {
  if ((unsearchedBytes += bytes) < SEARCH_BYTES) return false
  unsearchedBytes %= SEARCH_BYTES
  let left = MAX_PARTS
  let hasLearned = false
  const visit = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return
    if (isPlainObject(value) && learnShape(Object.keys(value))) hasLearned = true
    for (const part of isTable(value) ? value : partsOf(value)) {
      if (left-- <= 0) return
      visit(part)
    }
  }
  visit(root)
  return hasLearned
}

function learnShape(names: readonly string[]): boolean {
  if (names.length < WIDE_FIELDS || names.length > MAX_FIELDS) return false
  const shape = names.join()
  if (shape.length > MAX_CHARACTERS || models.get(shape) !== undefined) return false
  const isRepeated = models.has(shape)
  models.set(shape, isRepeated ? modelOf(names) : undefined)
  if (models.size > MAX_SHAPES) models.delete(models.keys().next().value!)
  return isRepeated
}

function modelOf(names: readonly string[]): object {
  const model: Record<string, unknown> = Object.fromEntries(names.map((name) => [name, null]))
  // A field that has held two types takes any. Otherwise a new type would make V8 drop the shape.
  for (const name of names) model[name] = 0
  return model
}
