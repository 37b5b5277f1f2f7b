// Several values in one item. Each crosses by itself, so they share no object, and each can be read more than once.
import type { Errors } from '../errors.ts'
import { decodeValue, encodeValue } from './crossing.ts'
import { formOf, type Form } from './form.ts'
import { RULES } from './parts.ts'

export type Packed = readonly [bytes: Uint8Array, forms: readonly Form[], ends: readonly number[]]

/** Ends with the value that reaches `maxBytes`, or before one that cannot cross. */
export function pack<T>(
  values: Iterable<T>,
  recode: (value: T) => unknown,
  maxBytes: number,
): Packed {
  const [forms, ends]: [Form[], number[]] = [[], []]
  let [bytes, size] = [Buffer.alloc(0), 0]
  try {
    for (const given of values) {
      const value = recode(given)
      const form = formOf(value)
      const own = encodeValue(value, RULES.ofStream, form)
      if (size + own.length > bytes.length) bytes = Buffer.concat([bytes], 2 * size + own.length)
      bytes.set(own, size)
      forms.push(form)
      ends.push((size += own.length))
      if (size >= maxBytes) break
    }
  } catch {
    // That value fails when it crosses alone.
  }
  return [new Uint8Array(bytes.buffer, bytes.byteOffset, size), forms, ends]
}

export const countOf = ([, forms]: Packed): number => forms.length

/** Returns a new copy each time. Binary values are views, so the bytes are copied too. */
export function unpack([bytes, forms, ends]: Packed, at: number, errors: Errors): unknown {
  const own = new Uint8Array(bytes.subarray(ends[at - 1] ?? 0, ends[at]))
  return decodeValue(forms[at]!, own, 0, own.length, errors)
}
