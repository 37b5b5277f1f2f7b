/** A shorter array would grow by little. */
export const LONG_ARRAY = 16

const { at } = Array.prototype

/**
 * Reads an item of an array of the application. Optimized code that reads `items[i]` of several kinds of arrays converts
 * an array of fractions to the general kind, which takes three times the memory for as long as it lives.
 */
export const itemAt = (items: ArrayLike<unknown>, i: number): unknown =>
  items.length >= LONG_ARRAY && Array.isArray(items) ? at.call(items, i) : items[i]
