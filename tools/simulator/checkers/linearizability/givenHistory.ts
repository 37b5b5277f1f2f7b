import { ConfigError } from '../../../../lib/protocol/errors.ts'
import { linearizable as verdictOf, type Verdict } from './linearizability.ts'
import type { Operation } from './operation.ts'

const REQUESTS = ['put', 'get', 'cas', 'append']
const RESPONSES = ['ok', 'failed', 'unknown']

/**
 * Checks whether a history is linearizable: one order of the operations explains all responses, with each
 * operation between its call and its response.
 *
 * An operation with the response `unknown` may take effect at any time after its call, or never; one that
 * `failed` never does. Returns the first violation, or else the first key that could not be decided.
 *
 * Throws `ConfigError` for an invalid operation, and if none has succeeded: such a history would always pass.
 */
export function linearizable(history: readonly Operation[]): Verdict {
  for (const [i, { request, response, invoked, returned }] of history.entries()) {
    const refuse = (field: string, value: unknown, expected: string) =>
      new ConfigError(`history[${i}].${field}`, value, expected)
    if (!REQUESTS.includes(request.type))
      throw refuse('request.type', request.type, `one of ${REQUESTS.join(', ')}`)
    if (!RESPONSES.includes(response.type))
      throw refuse('response.type', response.type, `one of ${RESPONSES.join(', ')}`)
    if (!(invoked <= (returned ?? Infinity)))
      throw refuse('invoked', invoked, 'a time up to `returned`')
  }
  if (history.some(({ response }) => response.type === 'ok')) return verdictOf(history)
  throw new ConfigError('the number of responses of the type ok', 0, 'at least 1')
}
