import { LONE_SURROGATE, MAX_ERROR_LENGTH } from '../checks.ts'
import type { Failure } from '../protocol.ts'

/** Errors that a failure describes, with all its causes. */
const MAX_ERRORS = 8

const cut = (text: string): string =>
  text.slice(0, MAX_ERROR_LENGTH).replace(LONE_SURROGATE, '\ufffd')

/** Getters, proxies and cycles can throw. */
export function unlessThrows<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}

const fieldOf = (error: unknown, name: keyof Failure): unknown =>
  unlessThrows(() => (error as Record<string, unknown>)[name])

function textOf(error: unknown, name: keyof Failure): string | undefined {
  const text = fieldOf(error, name)
  return typeof text === 'string' ? cut(text) : undefined
}

/** Under jest, the errors of Node.js come from another realm, where `instanceof` fails. */
const isData = (error: unknown): boolean =>
  typeof error === 'object' &&
  !(error instanceof Error) &&
  !/ (Error|DOMException)]/.test(Object.prototype.toString.call(error))

/** One line for lists. */
export const describeError = (error: unknown): string =>
  unlessThrows(() => cut(isData(error) ? JSON.stringify(error) : String(error))) ??
  textOf(error, 'message') ??
  'an error that cannot be shown as text'

export function failureOf(error: unknown, budget = { left: MAX_ERRORS }): Failure {
  budget.left--
  const nested = (inner: unknown) =>
    inner === undefined || budget.left <= 0 ? [] : [failureOf(inner, budget)]
  const [code, errors] = [fieldOf(error, 'code'), fieldOf(error, 'errors')]
  const details = {
    name: textOf(error, 'name'),
    code: typeof code === 'number' ? code : textOf(error, 'code'),
    stack: textOf(error, 'stack'),
    cause: nested(fieldOf(error, 'cause'))[0],
    errors: unlessThrows(() => (Array.isArray(errors) ? errors.flatMap(nested) : undefined)),
  }
  return {
    message: textOf(error, 'message') ?? describeError(error),
    ...Object.fromEntries(Object.entries(details).filter(([, detail]) => detail !== undefined)),
  }
}
