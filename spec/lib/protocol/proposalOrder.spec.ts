import { expect, it } from 'vitest'
import { batchOf } from './harness/entries.ts'
import { leader } from './harness/server.ts'

it('a leader refuses a command behind others of an earlier term, since those may be lost', () => {
  const server = leader({ log: [1] })
  const { term } = server.state
  const { kind, count, bytes } = batchOf(1, 1, ['x'])
  const proposed = { type: 'proposed', kind, count, bytes } as const
  const late = server.take({ ...proposed, ticket: 7, within: term - 1 })
  expect(late.answers).toEqual([{ type: 'notLeader', ticket: 7, leader: undefined }])
  const timely = server.take({ ...proposed, ticket: 8, within: term })
  expect(timely.answers).toMatchObject([{ type: 'accepted', ticket: 8 }])
})
