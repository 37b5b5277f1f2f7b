// The law of the link: a result arrives as `replica()` would give it or as its `toJSON`, or its use fails and names the
// field. What cannot cross fails only if it is used, because most objects of a class are read only by their fields.
import { decode } from '../../../../lib/codec/decode.ts'
import { encode } from '../../../../lib/codec/encode.ts'
import { encodeState } from '../../../../lib/codec/encodeState.ts'
import type { Errors } from '../errors.ts'
import { FORM, formOf, type Form } from './form.ts'
import type { Parts, Rules } from './parts.ts'
import { putTogether } from './putTogether.ts'
import { takeApart } from './takeApart.ts'

/** Returns bytes that are valid until the next call of any encoder. Throws `NotReplicable`, and what the value throws. */
export function encodeValue(value: unknown, rules: Rules, form: Form): Uint8Array {
  switch (form) {
    case FORM.message:
      return encode(value, 'message', 'result')
    case FORM.state:
      return encodeState(value)
    case FORM.parts:
      return encodeState(takeApart(value, rules))
  }
}

export function decodeValue(
  form: Form,
  bytes: Uint8Array,
  at: number,
  end: number,
  errors: Errors,
): unknown {
  const value = decode(bytes, at, end, form === FORM.message ? 'message' : 'state')
  return form === FORM.parts ? putTogether(value as Parts, errors) : value
}

/** A value as it is now, for a later item. A query may fill the same object for its next caller. */
export class Encoded {
  readonly form: Form
  readonly bytes: Uint8Array

  constructor(value: unknown, rules: Rules) {
    this.form = formOf(value)
    this.bytes = new Uint8Array(encodeValue(value, rules, this.form))
  }
}
