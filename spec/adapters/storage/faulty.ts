import { nodeFileSystem, type FileSystem } from '../../../adapters/disk/fileSystem.ts'

/** Calls that change something on disk. */
export type Change =
  'makeDirectory' | 'open' | 'write' | 'datasync' | 'sync' | 'rename' | 'copy' | 'remove'

/**
 * Result of a call: it works, it fails without an effect, or it fails after its effect. A write can also have
 * part of its effect: the byte ranges that reach the file, from the start of the buffer.
 */
export type CallOutcome = 'works' | 'fails' | 'fails after' | { readonly writes: readonly Range[] }
export type Range = readonly [start: number, end: number]

/** The calls that make the names in a directory durable. Windows needs none. */
export const DIRECTORY_SYNC: readonly Change[] =
  process.platform === 'win32' ? [] : ['open', 'sync']

export const systemError = (code: string): NodeJS.ErrnoException =>
  Object.assign(new Error(`${code}: injected`), { code })

/** The real file system, except that `fateOf` decides the result of each call. */
export function faulty(
  fateOf: (change: Change, nth: number, length: number) => CallOutcome,
  { code = 'EIO', durableFlag = nodeFileSystem.durableFlag } = {},
): FileSystem {
  const real = nodeFileSystem
  let nth = 0
  const promised =
    <A extends unknown[], R>(change: Change, call: (...args: A) => Promise<R>) =>
    async (...args: A): Promise<R> => {
      const fate = fateOf(change, ++nth, 0)
      if (fate === 'fails') throw systemError(code)
      const result = await call(...args)
      if (fate === 'works') return result
      if (change === 'open') await real.close(result as number)
      throw systemError(code)
    }
  return {
    ...real,
    durableFlag,
    makeDirectory: promised('makeDirectory', real.makeDirectory),
    open: promised('open', real.open),
    sync: promised('sync', real.sync),
    rename: promised('rename', real.rename),
    copy: promised('copy', real.copy),
    remove: promised('remove', real.remove),
    datasync: (fd, done) => {
      const fate = fateOf('datasync', ++nth, 0)
      if (fate === 'fails') done(systemError(code))
      else real.datasync(fd, (error) => done(fate === 'works' ? error : systemError(code)))
    },
    write: (fd, bytes, offset, length, position, done) => {
      const fate = fateOf('write', ++nth, length)
      if (fate === 'works') return real.write(fd, bytes, offset, length, position, done)
      const all: Range[] = [[0, length]]
      const ranges = fate === 'fails' ? [] : fate === 'fails after' ? all : fate.writes
      const next = (i: number): void => {
        const range = ranges[i]
        if (range === undefined) return done(systemError(code), 0)
        const [start, end] = range
        real.write(fd, bytes, offset + start, end - start, position + start, () => next(i + 1))
      }
      next(0)
    },
  }
}
