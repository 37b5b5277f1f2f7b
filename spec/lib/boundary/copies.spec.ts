import { expect, it } from 'vitest'
import { copierOf } from '../../../lib/boundary/copies.ts'

it('a status keeps the copy of an object until it changes, and has new lists', () => {
  const copy = copierOf({ kind: 'stream', copies: 'changes' }, (it) => it)! as <T>(value: T) => T
  const status = { members: { voters: ['a'] }, snapshots: [{ index: 1 }] }
  const first = copy(status)
  first.snapshots.pop()
  const second = copy({ ...status })
  expect(second).toEqual({ members: { voters: ['a'] }, snapshots: [{ index: 1 }] })
  expect(second.members).toBe(first.members)
  expect(first.members).not.toBe(status.members)
  expect(copy({ ...status, members: { voters: ['b'] } }).members).toEqual({ voters: ['b'] })
})
