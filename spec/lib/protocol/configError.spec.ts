import { expect, it } from 'vitest'
import { ConfigError } from '../../../lib/protocol/errors.ts'

it('the error of a forgotten call does not print the source of the function', () => {
  const { message } = new ConfigError('tracer', () => 'its source', 'a tracer')
  expect(message).toBe('tracer is a function: it should be a tracer')
})
