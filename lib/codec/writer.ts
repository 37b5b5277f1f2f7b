import { isTable, type MarkedTable } from '../protocol/support/tableMark.ts'
import { isInstance, isPlainObject, prototypeOf } from '../protocol/support/values.ts'
import { fieldsOfError, fieldsOfPattern, tagWithFields } from './extraFields.ts'
import { EXT, FORM, MAX_DEPTH, MAX_HOLES, type Purpose } from './format.ts'
import { BEFORE_MAP, listHead, mapHead, tag, u32 } from './heads.ts'
import { objectLeaf, primitiveLeaf, UNFIT } from './leaves.ts'
import { checkMemory, limit, ownMemory, tooLarge } from './memory.ts'
import { offsetOf, pack, Raw, type Append, type Place } from './msgpackr.ts'
import { notReplicable, tooDeep, type OpenContainer } from './openContainer.ts'
import type { Pointers } from './pointers.ts'
import { Records } from './records.ts'
import { partsOfTable, TABLE_FORM, type Detach } from './tables.ts'

/** Beyond this, a look ahead costs less than writing up to the limit. */
const SMALL_MEMORY = 1024 * 1024

/**
 * Gives msgpackr a value part by part, or refuses it. It keeps the open containers in a list of its own, so the depth
 * of a value does not depend on the stack. This list is also the path of a value that is refused.
 */
export class Writer {
  /** In a state, the result of each `toJSON`. */
  readonly #results: Map<object, unknown> | undefined
  readonly #records = new Records()
  #append!: Append
  #start!: Place
  /** Where the latest head begins. */
  #offset = 0
  #open: OpenContainer | undefined
  #holes = 0
  #memory = 0
  #root: unknown

  constructor(
    private readonly purpose: Purpose,
    private readonly name: string,
    private readonly isRequest: boolean,
    private readonly pointers?: Pointers,
    private readonly detach?: Detach,
  ) {
    if (purpose === 'state') this.#results = new Map()
  }

  write(value: unknown): Uint8Array {
    this.#root = value
    const parts = new Raw([], undefined, (append, start) => this.#walk(value, append, start))
    return pack(parts, this.purpose)
  }

  #walk(value: unknown, append: Append, start: Place): void {
    this.#append = append
    this.#start = start
    this.#put(value)
    for (let open = this.#open; open !== undefined; open = this.#open) {
      if (open.nextPart === open.size) {
        this.#open = open.parent
        continue
      }
      const at = open.nextPart++
      if (open.keys === undefined) this.#putItem(open.parts, at)
      else {
        const key = open.keys[at]!
        if (open.isNamed) this.#putKey(key)
        this.#put(open.parts[key])
      }
    }
  }

  #putItem(items: OpenContainer['parts'], at: number): void {
    const item = items[at]
    if (item !== undefined || at in items) return this.#put(item)
    if (++this.#holes > MAX_HOLES) throw this.#refusal(`an array with over ${MAX_HOLES} holes`)
    this.#raw(tag(EXT.undefined, 1))
  }

  #putKey(key: string): void {
    if (key === '__proto__') this.#raw(tag(EXT.proto))
    else this.#put(key)
  }

  #put(value: unknown): void {
    if (this.isRequest) this.#count(value)
    if (typeof value === 'object' && value !== null) return this.#putObject(value)
    const leaf = primitiveLeaf(value, this.purpose)
    if (leaf !== UNFIT) return this.#append(leaf)
    const isText = typeof value === 'string'
    throw this.#refusal(isText ? 'a text with half of a surrogate pair' : `a ${typeof value}`)
  }

  /** An object in two places is written twice, so a few objects can stand for more than any memory holds. */
  #count(value: unknown): void {
    const wasSmall = this.#memory <= SMALL_MEMORY
    this.#memory += ownMemory(value)
    if (this.#memory > limit.memory) throw tooLarge(this.name, this.#memory)
    if (wasSmall && this.#memory > SMALL_MEMORY) checkMemory(this.#root, this.name)
  }

  #putObject(value: object): void {
    const pointer = this.pointers?.to(value)
    if (pointer !== undefined) this.#raw(pointer)
    else if (Array.isArray(value)) this.#putList(value, [], value)
    else if (isPlainObject(value)) this.#putFields(value)
    else this.#putInstance(value)
  }

  #putInstance(value: object): void {
    const leaf = objectLeaf(value, this.purpose)
    if (leaf !== undefined) return this.#raw(leaf.head, value, leaf.data)
    if (ArrayBuffer.isView(value)) throw this.#refusal(nameOf(value))
    if (isTable(value)) return this.#putTable(value)
    if (isInstance(value, Map)) return this.#putMap(value)
    if (isInstance(value, Set)) return this.#putList(value, tag(EXT.set), [...value])
    const result = hasJson(value) ? (this.#results?.get(value) ?? value.toJSON()) : value
    if (result !== value) {
      this.#results?.set(value, result)
      return this.#put(result)
    }
    const isState = this.purpose === 'state'
    if (isInstance(value, RegExp)) {
      // The getters of a subclass could return what no server can compile.
      const { source, flags } = new RegExp(value)
      const head = tagWithFields(EXT.regexp, isState ? fieldsOfPattern(value) : [])
      return this.#putList(value, head, [source, flags])
    }
    if (!isInstance(value, Error)) return this.#putFields(value)
    const head = tagWithFields(EXT.error, isState ? fieldsOfError(value) : [])
    this.#raw([...head, ...listHead(3)], value)
    this.#begin(value, ['name', 'message', 'cause'], false, value)
  }

  #putTable(table: MarkedTable): void {
    // A server of an earlier version would fail a command that the others apply.
    if (this.purpose === 'command') throw this.#refusal('a Table, unlike its rows `[...table]`,')
    const parts = this.detach === undefined ? partsOfTable(table) : [this.detach(table)]
    const form = this.detach === undefined ? TABLE_FORM.whole : TABLE_FORM.detached
    this.#putList(parts, tag(EXT.table, form), parts)
  }

  #putMap(map: ReadonlyMap<unknown, unknown>): void {
    const parts: unknown[] = []
    for (const [key, item] of map) parts.push(key, item)
    this.#raw([...BEFORE_MAP[this.purpose], ...mapHead(parts.length / 2)], map)
    this.#begin(map, undefined, false, parts, parts.length)
  }

  #putList(container: object, before: readonly number[], items: readonly unknown[]): void {
    const { length } = items
    this.#raw(before.concat(listHead(length)), container)
    this.#begin(container, undefined, false, items, length)
  }

  /** Writes the own fields of an object, as `structuredClone` does. */
  #putFields(value: object): void {
    const keys = Object.keys(value)
    if (this.purpose === 'state') this.#putRecord(value, keys)
    else {
      if (keys.length === 0 || isInstance(value, String)) this.#checkFields(value)
      this.#raw(mapHead(keys.length))
    }
    this.#begin(value, keys, this.purpose !== 'state', value)
  }

  #putRecord(value: object, keys: readonly string[]): void {
    if (prototypeOf(value) !== null) return this.#putKeys(value, keys, keys, listHead)
    // Earlier releases read this form as an ordinary object: the longest head, and a first field that the next overwrites.
    const names = [...keys.slice(0, 1), ...keys]
    this.#putKeys(value, ['', '', ...keys], names, (size) => [FORM.list32, ...u32(size)])
    if (keys.length > 0) this.#append(null)
  }

  /** Objects with the same `shape` share their keys. */
  #putKeys(
    value: object,
    shape: readonly string[],
    keys: readonly string[],
    headOf: typeof listHead,
  ): void {
    const known = this.#records.find(shape)
    if (known !== undefined) return this.#raw([known], value)
    this.#raw([...tag(EXT.record, this.#records.add(shape)), ...headOf(keys.length)], value)
    for (const key of keys) this.#putKey(key)
  }

  #raw(head: readonly number[], owner?: object, data?: Uint8Array): void {
    this.#append(new Raw(head, data, this.#noteOffset))
    if (owner !== undefined) this.pointers?.add(owner, this.#offset)
  }

  readonly #noteOffset = (_: Append, place: Place): void => {
    this.#offset = offsetOf(place, this.#start)
  }

  /** Refuses objects whose content is not in their fields, such as a Promise or a `String` object. */
  #checkFields(value: object): void {
    if (isPlainObject(value)) return
    const name = nameOf(value)
    if (name !== 'an Object') throw this.#refusal(name)
  }

  #begin(
    container: object,
    keys: readonly string[] | undefined,
    isNamed: boolean,
    parts: object,
    size = keys!.length,
  ): void {
    const parent = this.#open
    const depth = parent === undefined ? 1 : parent.depth + 1
    if (depth > MAX_DEPTH && this.purpose !== 'state') throw tooDeep(this.name, parent)
    this.#open = {
      parent,
      depth,
      container,
      keys,
      isNamed,
      parts: parts as OpenContainer['parts'],
      size,
      nextPart: 0,
    }
  }

  #refusal(what: string): Error {
    return notReplicable(this.name, this.#open, what)
  }
}

const hasJson = (value: object): value is { readonly toJSON: () => unknown } =>
  'toJSON' in value && typeof value.toJSON === 'function'

function nameOf(value: object): string {
  const name = Object.prototype.toString.call(value).slice('[object '.length, -1)
  return `${/^[AEIOU]/.test(name) ? 'an' : 'a'} ${name}`
}
