/** A value of `levels` objects, each of which holds the next one twice. */
export const doubled = (levels: number, wrap: (inner: unknown) => unknown): unknown =>
  Array.from({ length: levels }).reduce(wrap, 0)

/** The bytes of an array with one item `count` times. */
export function repeated(count: number, item: readonly number[]): Uint8Array {
  const head = Buffer.of(0xdd, 0, 0, 0, 0)
  head.writeUInt32BE(count, 1)
  return Buffer.concat([head, Buffer.alloc(count * item.length, Buffer.from(item))])
}
