/** Alignment of writes, in bytes. On disks with larger sectors, writes go through the page cache. */
export const BLOCK = 4096

/** Rounds up to whole blocks. */
export const alignUp = (bytes: number): number => Math.ceil(bytes / BLOCK) * BLOCK

export const alignDown = (bytes: number): number => bytes - (bytes % BLOCK)

/** Allocates at least `length` zeros, in whole blocks. They may begin anywhere, because all bytes pass through a slot. */
export const allocBlocks = (length: number): Buffer => Buffer.alloc(alignUp(length))

type Growable = new (length: number, options: { maxByteLength: number }) => SharedArrayBuffer

/**
 * Allocates shared memory that begins on a block border, as direct writes require: a buffer that may grow gets pages of
 * its own. So does the memory of WebAssembly, but that reserves 10 GB of addresses.
 */
export const allocAligned = (length: number): Uint8Array =>
  new Uint8Array(new (SharedArrayBuffer as Growable)(length, { maxByteLength: length }), 0, length)
