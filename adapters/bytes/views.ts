const HIGH = 2 ** 32

/** A `DataView` of the same memory. Creating one costs as much as a dozen integers, so share it. */
export const dataViewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length)

/** Writes 8 bytes: an integer of up to 2^53 - 1. */
export function setU64(view: DataView, at: number, value: number): void {
  view.setUint32(at, value >>> 0, true)
  view.setUint32(at + 4, Math.floor(value / HIGH), true)
}
