import { type } from 'arktype'
import type { StandardSchema } from 'rxraft'
import * as v from 'valibot'
import { expect, it } from 'vitest'
import { z } from 'zod'
import { validatorOf } from '../../../node/define/validate.ts'
import { schemaOf } from './bank.ts'

const zPay = z.strictObject({ type: z.literal('pay'), n: z.number() })
const zUnion = z.union([z.object({ type: z.literal('refund') }), zPay])
const vPay = v.strictObject({ type: v.literal('pay'), n: v.number() })
const vUnion = v.union([v.object({ type: v.literal('pay'), text: v.string() }), vPay])
const arkUnion = type({ type: "'pay'", n: 'number' }).or({ type: "'pay'", text: 'string' })
const double = ({ n }: { n: number }) => ({ n: 2 * n })

/** Gives the outcome of a valid and of an invalid command, and the number of runs. */
async function tryBoth(schema: StandardSchema) {
  let runs = 0
  const counted = schemaOf((value) => (runs++, schema['~standard'].validate(value)))
  const validate = async (n: unknown) => await validatorOf('pay', counted)({ type: 'pay', n })
  const valid = await validate(1)
  await expect(validate('one')).rejects.toMatchObject({ code: 'invalid-command' })
  return { valid, runs }
}

it.each<[string, StandardSchema, object?]>([
  ['zod: strict', z.strictObject({ n: z.number() })],
  ['zod: record', z.record(z.string(), z.number())],
  ['zod: union', zUnion],
  ['zod: discriminated union', z.discriminatedUnion('type', [zPay])],
  ['zod: transform', zPay.transform(double), { n: 2 }],
  ['zod: default', zPay.extend({ by: z.string().default('ada') }), { by: 'ada' }],
  ['zod: asynchronous', zUnion.refine(() => Promise.resolve(true))],
  ['valibot: strict', v.strictObject({ n: v.number() })],
  ['valibot: union', vUnion],
  ['valibot: variant', v.variant('type', [vPay])],
  ['valibot: transform', v.pipe(v.strictObject({ n: v.number() }), v.transform(double)), { n: 2 }],
  [
    'valibot: default',
    v.object({ ...vPay.entries, by: v.optional(v.string(), 'ada') }),
    { by: 'ada' },
  ],
  ['valibot: asynchronous', v.unionAsync(vUnion.options)],
  ['ArkType: strict', type({ '+': 'reject', n: 'number' })],
  ['ArkType: union', arkUnion],
  ['ArkType: transform', type({ type: "'pay'", n: 'number' }).pipe(double), { n: 2 }],
  ['ArkType: default', type({ type: "'pay'", n: 'number', by: "string = 'ada'" }), { by: 'ada' }],
])('%s runs once for each command', async (_, schema, changes) => {
  expect(await tryBoth(schema)).toEqual({ valid: { type: 'pay', n: 1, ...changes }, runs: 2 })
})

it.each<[string, StandardSchema]>([
  ['zod', z.looseObject({}).pipe(zUnion)],
  ['valibot', v.pipe(v.looseObject({}), vUnion as v.GenericSchema<Record<string, unknown>>)],
  ['ArkType', type('object').pipe((value) => ({ ...value }), arkUnion)],
])('%s: a union finds `type` behind a step that copies the command', async (_, schema) => {
  expect((await tryBoth(schema)).valid).toEqual({ type: 'pay', n: 1 })
})
