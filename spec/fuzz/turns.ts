import fc from 'fast-check'
import { anything } from './anything.ts'

export const past = { log: [1, 1, 2], term: 2 }

export const turns = fc.array(
  fc.record({
    from: fc.constantFrom('b', 'c', 'a', 'stranger', '__proto__'),
    message: anything,
    wait: fc.nat(300),
  }),
  { minLength: 1, maxLength: 12 },
)
