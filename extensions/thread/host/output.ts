import { writeSync } from 'node:fs'

type Done = (error?: Error | null) => void

/** The output of a thread passes through the main thread, and would wait while that is blocked. */
export function writeDirectly(stream: NodeJS.WriteStream, descriptor: number): void {
  const writeLater = stream.write.bind(stream)
  stream.write = (chunk: string | Uint8Array, second?: BufferEncoding | Done, third?: Done) => {
    const [encoding, done] = typeof second === 'function' ? [undefined, second] : [second, third]
    const bytes = typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk
    const written = stream.writableLength === 0 ? tryWrite(descriptor, bytes) : 0
    if (written < bytes.length) return writeLater(bytes.subarray(written), done)
    if (done !== undefined) process.nextTick(done)
    return true
  }
}

/** A full pipe takes nothing, and only the main thread can wait for it. */
function tryWrite(descriptor: number, bytes: Uint8Array): number {
  try {
    return writeSync(descriptor, bytes)
  } catch {
    return 0
  }
}
