import { nodeFileSystem, type FileSystem } from '../../adapters/disk/fileSystem.ts'

/** A directory with one file, in memory: a disk would cost most of the fuzzer's time. */
export const oneFile = (name: string, bytes: Buffer): FileSystem => ({
  ...nodeFileSystem,
  list: () => Promise.resolve([name]),
  readFile: (path) =>
    path.endsWith(name)
      ? Promise.resolve(bytes)
      : Promise.reject(Object.assign(new Error(`${path} is missing`), { code: 'ENOENT' })),
  size: () => Promise.resolve(bytes.length),
  open: () => Promise.resolve(-1),
  close: () => Promise.resolve(),
  read: (_, length, position) => Promise.resolve(bytes.subarray(position, position + length)),
  readFull: (_, into, position) => Promise.resolve(bytes.copy(into, 0, position)),
})
