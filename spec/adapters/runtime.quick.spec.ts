import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { checkNode, Unsupported } from '../../adapters/runtime.ts'

it.each(['18.20.8', '20.15.1'])('Node.js %s is refused with a clear error', (node) => {
  expect(() => checkNode({ node })).toThrow(Unsupported)
  expect(() => checkNode({ node })).toThrow(`needs Node.js 20.16 or later, and this is ${node}`)
})

it.each(['20.16.0', '22.0.0'])('Node.js %s is accepted', (node) => {
  expect(() => checkNode({ node })).not.toThrow()
})

it('package.json requires the version of Node.js that is checked', () => {
  expect(readFileSync('package.json', 'utf8')).toContain('"node": ">=20.16"')
})
