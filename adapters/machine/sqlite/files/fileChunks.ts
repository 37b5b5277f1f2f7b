import { backgroundFileSystem as files, O_RDONLY } from '../../../disk/fileSystem.ts'

const CHUNK_BYTES = 1 << 20

/** Reads a file, or the part of it from `start` to before `end`. No connection of this machine may have it open. */
export async function* fileChunks(path: string, start = 0, end = Infinity): AsyncGenerator<Buffer> {
  const fd = await files.open(path, O_RDONLY)
  try {
    for (let at = start; at < end;) {
      const chunk = await files.read(fd, Math.min(CHUNK_BYTES, end - at), at)
      if (chunk.length === 0) return
      yield chunk
      at += chunk.length
    }
  } finally {
    await files.close(fd)
  }
}
