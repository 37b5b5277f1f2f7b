import type { OnReadOpts, Socket } from 'node:net'

/** As much as Node.js reads at once. */
const BUFFER_BYTES = 64 * 1024

/** Bun and Deno have sockets of their own, on which `onread` is untested. */
const IS_NODE = process.versions.bun === undefined && process.versions.deno === undefined

/**
 * Returns the option `onread` for a socket that is dialled. It emits `data` as usual, but without the allocation
 * and the tick that a `Readable` spends on each chunk.
 *
 * The next chunk overwrites the last, and nothing is buffered: listen for `data` as soon as the socket connects.
 */
export function directReads(getSocket: () => Socket): OnReadOpts | undefined {
  if (!IS_NODE) return undefined
  const buffer = new Uint8Array(BUFFER_BYTES)
  const callback = (length: number): true => {
    getSocket().emit('data', buffer.subarray(0, length))
    return true
  }
  return { buffer, callback }
}
