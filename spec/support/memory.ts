import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

setFlagsFromString('--expose-gc')
export const collectGarbage = runInNewContext('gc') as () => void

/** Bytes of the buffers that something still refers to. */
export function liveBufferBytes(): number {
  // Another thread frees the buffers of one collection, and the next one waits for it.
  collectGarbage()
  collectGarbage()
  return process.memoryUsage().arrayBuffers
}
