import { expect, it } from 'vitest'
import { validatorOf } from '../../../node/define/validate.ts'
import type { SchemaResult } from '../../../lib/types/schema.ts'
import { schemaOf } from './bank.ts'

type Check = (value: Record<string, unknown>) => SchemaResult
const pay = { type: 'pay', n: 1 }
const atType = { path: ['type'], message: 'wrong' }

const union: Check = (value) =>
  value.type === 'pay'
    ? { value }
    : { issues: [{ message: 'no branch', errors: [[atType]] } as never] }
const strict: Check = (value) =>
  Reflect.ownKeys(value).length > 1 ? { issues: [atType] } : { value }

it.each<[string, Check, number]>([
  ['a union that names `type`', union, 1],
  ['a union behind a copy', (value) => union({ ...value }), 3],
  ['a schema that forbids hidden keys too', strict, 2],
  ['a schema that clones its input', (value) => ({ value: structuredClone(value) }), 2],
])('%s accepts each command, and later ones in one run', (_, check, runsAtFirst) => {
  let runs = 0
  const validate = validatorOf(
    'pay',
    schemaOf((value) => (runs++, check(value as never))),
  )
  expect([validate(pay), runs]).toEqual([pay, runsAtFirst])
  expect([validate(pay), runs]).toEqual([pay, runsAtFirst + 1])
})
