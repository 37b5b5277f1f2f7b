// The log gets the bytes of the codec, as from `replica()`. But a schema sees the command first, with all that the codec
// leaves out, such as the getter of an account that a check has written.
import type { Ruled } from '../../../lib/support/commandRules.ts'
import type { Errors } from './errors.ts'
import { decodeValue, encodeValue } from './values/crossing.ts'
import { FORM, formOf, type Form } from './values/form.ts'
import { RULES } from './values/parts.ts'

export type SentCommand =
  Uint8Array | readonly [bytes: Uint8Array, form: Form, original: Uint8Array]

export const bytesOf = (sent: SentCommand): Uint8Array =>
  ArrayBuffer.isView(sent) ? sent : sent[0]

/** A machine in a thread of its own tells its rules only once it is open. */
export const mayHaveSchemas = (rules: Ruled['commandRules']): boolean =>
  rules === 'unknown' ||
  [...(rules?.types?.values() ?? [])].some(({ validate }) => validate !== undefined) ||
  [...(rules?.parts?.values() ?? [])].some(mayHaveSchemas)

/** Adds what the default codec has left out of its bytes. */
export function withOriginal(bytes: Uint8Array, command: unknown): SentCommand {
  const form = formOf(command)
  if (form === FORM.message) return bytes
  return [new Uint8Array(bytes), form, new Uint8Array(encodeValue(command, RULES.command, form))]
}

/** `decode` also checks the size of a command. */
export function commandOf(
  sent: SentCommand,
  decode: (bytes: Uint8Array) => unknown,
  errors: Errors,
): unknown {
  const decoded = decode(bytesOf(sent))
  if (ArrayBuffer.isView(sent)) return decoded
  const [, form, original] = sent
  return decodeValue(form, original, 0, original.length, errors)
}
