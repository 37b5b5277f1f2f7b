import { combine } from 'rxraft'
import { coordination } from 'rxraft/coordination'
import { expect, it } from 'vitest'
import { DataOfMachine } from '../../../node/memory/dataOfMachine.ts'

const ADD = ['coordination', { type: 'add', name: 'mails', jobs: [{ value: new Uint8Array(9) }] }]
const machine = combine(coordination)

it.each([
  ['a job', machine.initial, ADD, true],
  ['a job, while a restore has dropped the state', undefined, ADD, true],
  ['a job in a part of a part', {}, ['inner', ADD], true, combine({ inner: machine })],
  ['a removal', machine.initial, ['coordination', { type: 'remove', name: 'mails', id: 1 }], false],
  ['a malformed command', machine.initial, ['coordination', { type: 'add' }], false],
  ['a command for no part', machine.initial, 'add', false],
])('whether %s adds data', (...[, state, command, isAdding, whole = machine]) => {
  const driver = { reducer: { view: () => ({ index: 0, state }), isDropped: () => false } }
  expect(new DataOfMachine(whole, driver as never).addedBy(command) > 0).toBe(isAdding)
})
