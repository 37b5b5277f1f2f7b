// The log gets the bytes of the codec, as from `replica()`. But a schema sees the command first, with all that the codec
// leaves out, such as the getter of an account that a check has written.
import type { Errors } from './errors.ts'
import { decodeValue, encodeValue } from './values/crossing.ts'
import { FORM, formOf } from './values/form.ts'
import { RULES } from './values/parts.ts'

export type SentCommand = Uint8Array | readonly [bytes: Uint8Array, forSchema: Uint8Array]

export const bytesOf = (sent: SentCommand): Uint8Array =>
  ArrayBuffer.isView(sent) ? sent : sent[0]

/** Adds what the default codec has left out of its bytes. */
export const withOriginal = (bytes: Uint8Array, command: unknown): SentCommand =>
  formOf(command) === FORM.parts
    ? [new Uint8Array(bytes), new Uint8Array(encodeValue(command, RULES.command, FORM.parts))]
    : bytes

/** `decode` also checks the size of a command. */
export function commandOf(
  sent: SentCommand,
  decode: (bytes: Uint8Array) => unknown,
  errors: Errors,
): unknown {
  const decoded = decode(bytesOf(sent))
  if (ArrayBuffer.isView(sent)) return decoded
  return decodeValue(FORM.parts, sent[1], 0, sent[1].length, errors)
}
