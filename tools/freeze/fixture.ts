// A fixture is what a release has written once: a directory, and a value that says what it holds.
import { createReadStream, existsSync, mkdirSync, mkdtempSync, readFileSync } from 'node:fs'
import { rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { brotliCompressSync, constants, createBrotliDecompress } from 'node:zlib'
import { packTar, unpackTar } from 'modern-tar/fs'
import { importReleased, libraryOf, released, type Library, type Release } from '../rig/released.ts'

/** What a fixture is written with. */
export interface Old {
  readonly release: Release
  /** Is empty at first, and gets frozen. */
  readonly directory: string
  readonly library: Library
  /** Imports a module of the release, or a program that imports `rxraft`. */
  readonly load: <T>(module: string) => Promise<T>
  /** As `load`, but resolves with the file. */
  readonly bundle: (module: string) => Promise<string>
}

/** Resolves with a value that JSON keeps. */
export type Write<T> = (old: Old) => Promise<T>

const VALUE = 'frozen.json'

const pathOf = (release: Release, name: string): string =>
  resolve(import.meta.dirname, '../../spec/compatibility/frozen', release, `${name}.tar.br`)

export const isFrozen = (release: Release, name: string): boolean =>
  existsSync(pathOf(release, name))

export async function freeze(release: Release, name: string, write: Write<unknown>): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'frozen-'))
  const { stackTraceLimit } = Error
  // The stack of a stored error would name the paths of this machine.
  Error.stackTraceLimit = 0
  try {
    const value = await write({
      ...{ release, directory, library: await libraryOf(release) },
      load: (module) => importReleased(module, release),
      bundle: (module) => released(module, release),
    })
    writeFileSync(join(directory, VALUE), JSON.stringify({ value }))
    const anonymous = { uid: 0, gid: 0, uname: '', gname: '' }
    const tar = await buffer(
      packTar(directory, {
        // The lock of a directory is a socket.
        filter: (_, stats) => !stats.isSocket(),
        map: (it) => ({ ...it, ...anonymous }),
      }),
    )
    const path = pathOf(release, name)
    mkdirSync(dirname(path), { recursive: true })
    // The highest quality would take minutes for the zeros of a preallocated log.
    writeFileSync(
      path,
      brotliCompressSync(tar, { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } }),
    )
  } finally {
    Error.stackTraceLimit = stackTraceLimit
    rmSync(directory, { recursive: true, force: true })
  }
}

/** Unpacks the files of a fixture, and resolves with its value. */
export async function thaw<T>(release: Release, name: string, directory: string): Promise<T> {
  const bytes = createReadStream(pathOf(release, name))
  await pipeline(bytes, createBrotliDecompress(), unpackTar(directory))
  const path = join(directory, VALUE)
  const { value } = JSON.parse(readFileSync(path, 'utf8')) as { value: T }
  rmSync(path)
  return value
}
