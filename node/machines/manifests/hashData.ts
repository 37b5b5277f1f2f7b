// Servers of different releases compare these hashes, so they are a format.
import { hashInSteps, type Reading } from '../../../lib/protocol/comparison/hashValue.ts'
import { isPlainObject } from '../../../lib/protocol/support/values.ts'

/** How much work a manifest may take. A step is 1,024 values, or about half a millisecond. */
export interface Budget {
  steps: number
  /** Hashes each row of a table anew, in place of the sum that it keeps. */
  readonly readsRows?: boolean
}

/** A field that is `undefined` equals an absent one. */
function* definedFieldsOf(value: object): Generator<unknown> {
  const names = Object.keys(value)
  if (names.length === 0 && !isPlainObject(value)) throw new TypeError('it hides its data')
  for (const name of names) {
    const field = (value as Record<string, unknown>)[name]
    if (field !== undefined) yield [name, field]
  }
}

const WITH_SUMS: Reading = {
  ofTable: ({ dataSum }) => [dataSum],
  ofObject: definedFieldsOf,
}

const WITH_ROWS: Reading = { ...WITH_SUMS, ofTable: (table) => table.ofRows('dataSum') }

/** Returns `undefined` for a value beyond the budget, with private fields alone, or with a getter that throws. */
export function* hashData(value: unknown, budget: Budget): Generator<void, string | undefined> {
  const steps = hashInSteps(value, undefined, budget.readsRows === true ? WITH_ROWS : WITH_SUMS)
  try {
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return String(step.value)
      if (--budget.steps < 0) return undefined
      yield
    }
  } catch {
    return undefined
  }
}

/** Runs all steps at once. */
export function atOnce<T>(steps: Iterator<void, T>): T {
  let step = steps.next()
  while (step.done !== true) step = steps.next()
  return step.value
}

/** Whether two values are known to have the same data. */
export function hasSameData(a: unknown, b: unknown, steps = Infinity): boolean {
  const hash = atOnce(hashData(a, { steps }))
  return hash !== undefined && hash === atOnce(hashData(b, { steps }))
}
