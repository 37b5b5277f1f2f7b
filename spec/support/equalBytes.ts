import { expect } from 'vitest'

// Vitest takes seconds to compare a megabyte. Bytes that differ are left to it, for its report.
expect.addEqualityTesters([
  (a: unknown, b: unknown) =>
    (a instanceof Uint8Array &&
      b instanceof Uint8Array &&
      a.constructor === b.constructor &&
      Buffer.compare(a, b) === 0) ||
    undefined,
])
