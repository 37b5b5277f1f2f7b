import { expect, it } from 'vitest'
import { allKeys } from './manual.ts'
import { inRealTime, inVirtualTime, withoutAdvice, withoutTest } from './table.ts'

const followed = Object.values({ ...inVirtualTime, ...inRealTime })
  .flat()
  .flatMap(({ advice }) => Object.keys(advice))

const excused: string[] = [...withoutAdvice, ...Object.keys(withoutTest)]
const known: string[] = allKeys()

it('each code, headline and row of troubleshooting has a row that follows its advice', () => {
  expect(known.filter((key) => !followed.includes(key) && !excused.includes(key))).toEqual([])
})

it('the table names nothing that is gone, and excuses nothing that it follows', () => {
  expect([...followed, ...excused].filter((key) => !known.includes(key))).toEqual([])
  expect(excused.filter((key) => followed.includes(key))).toEqual([])
})
