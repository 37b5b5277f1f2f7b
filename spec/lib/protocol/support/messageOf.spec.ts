import { expect, it } from 'vitest'
import { messageOf } from '../../../../lib/protocol/support/messageOf.ts'

const refused = (address: string) => new Error(`connect ECONNREFUSED ${address}`)

it.each([
  [new Error('broken'), 'broken'],
  [
    new AggregateError([refused('::1:7001'), refused('127.0.0.1:7001')]),
    'connect ECONNREFUSED ::1:7001; connect ECONNREFUSED 127.0.0.1:7001',
  ],
  [new AggregateError([new Error('twice'), new Error('twice')]), 'twice'],
  [Object.assign(new AggregateError([]), { code: 'ECONNREFUSED' }), 'ECONNREFUSED'],
  [new TypeError(''), 'TypeError'],
  ['a word', 'a word'],
  ['', 'unknown error'],
  [undefined, 'undefined'],
  [{ message: 'from another realm' }, 'from another realm'],
  [{}, 'unknown error'],
])('the message of %s is %j', (thrown, message) => {
  expect(messageOf(thrown)).toBe(message)
})
