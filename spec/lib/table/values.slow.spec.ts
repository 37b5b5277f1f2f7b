import { it } from 'vitest'
import { cases } from '../../../tools/sim/values/cases.ts'

it.each(Object.keys(cases))('%s', (name) => cases[name]!())
