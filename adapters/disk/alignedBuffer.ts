/** Alignment of writes, in bytes. On disks with larger sectors, writes go through the page cache. */
export const BLOCK = 4096

/** Rounds up to whole blocks. */
export const alignUp = (bytes: number): number => Math.ceil(bytes / BLOCK) * BLOCK

export const alignDown = (bytes: number): number => bytes - (bytes % BLOCK)

const WASM_PAGE = 64 * 1024

/** The part of the API in use: TypeScript declares it for browsers only. */
declare const WebAssembly: {
  readonly Memory: new (size: { initial: number; maximum?: number; shared?: true }) => {
    readonly buffer: ArrayBuffer
  }
}

/**
 * Allocates at least `length` zeros that begin on a block border, as direct writes require.
 *
 * Only WebAssembly memory has that alignment in Node.js. Without WebAssembly the system refuses direct
 * writes, and the storage does not use them.
 */
export function allocAligned(length: number): Buffer {
  try {
    const { buffer } = new WebAssembly.Memory({ initial: Math.ceil(length / WASM_PAGE) })
    return Buffer.from(buffer)
  } catch {
    return Buffer.alloc(alignUp(length))
  }
}

/** Like {@link allocAligned}, for several threads. */
export function allocShared(length: number): Uint8Array {
  const pages = Math.ceil(length / WASM_PAGE)
  try {
    return new Uint8Array(
      new WebAssembly.Memory({ initial: pages, maximum: pages, shared: true }).buffer,
    )
  } catch {
    return new Uint8Array(new SharedArrayBuffer(length))
  }
}
