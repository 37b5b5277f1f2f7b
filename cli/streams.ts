import { open } from 'node:fs/promises'
import { replaceFile, type Write } from './directory/files.ts'
import { formatCount } from '../extensions/admin/overview/view/format.ts'
import type { Io } from './io.ts'

/** Reads a file, or standard input for `-`. `name` is for error texts. */
export async function readFrom<T>(
  path: string,
  io: Io,
  read: (source: AsyncIterable<Uint8Array>, name: string) => Promise<T>,
): Promise<T> {
  if (path === '-') return read(io.input, 'the input')
  const file = await open(path)
  try {
    if ((await file.stat()).isDirectory())
      throw new Error(`${path} is a directory: expected a file`)
    return await read(file.createReadStream(), path)
  } finally {
    await file.close()
  }
}

/** Whether the path is `-`, or another name of standard output, such as /dev/stdout. */
export const isOutput = (path: string, io: Io): boolean =>
  path === '-' || io.hasPath?.(path) === true

/** Writes a file, or standard output. Resolves when all bytes have arrived. */
export async function writeTo<T>(
  path: string,
  io: Io,
  fill: (write: Write) => Promise<T>,
): Promise<T> {
  if (!isOutput(path, io)) return replaceFile(path, fill)
  const result = await fill(async (bytes) => {
    io.out(bytes)
    await io.drained?.()
  })
  io.sync?.()
  return result
}

/** Where a command prints its result, so that it does not end up in the data. */
export const besides = (path: string, io: Io): Io =>
  isOutput(path, io) ? { ...io, out: (text) => io.err(String(text)) } : io

/** Returns a function that prints progress, at most once a second. */
export function progressPrinter<T>(io: Io, format: (progress: T) => string): (progress: T) => void {
  let printedAt = performance.now()
  return (progress) => {
    if (performance.now() - printedAt < 1_000) return
    printedAt = performance.now()
    io.err(`${format(progress)} so far\n`)
  }
}

export const formatKeys = (count: number): string =>
  `${formatCount(count)} ${count === 1 ? 'key' : 'keys'}`
