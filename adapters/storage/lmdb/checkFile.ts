import { join } from 'node:path'
import { fillFrom, isThere, sizeOf } from '../../disk/blocking.ts'
import { askHere } from '../../disk/calls.ts'
import { damaged } from '../custom/records.ts'
import { numberAt, parsePage } from './parsePage.ts'

// Offsets in version 2 of LMDB's format, on a host with 64 bits.
const META = { magic: 24, version: 28, pageSize: 48, roots: [88, 136], number: 152 }
const META_BYTES = 160
const MAGIC = 0xbeefc0de
const NO_PAGE = 2n ** 64n - 1n

type Read = (position: number, into: Buffer) => Buffer

/**
 * Throws `StorageError` if `data.mdb` is emptied, cut short or overwritten. LMDB would take an empty file for a new database.
 * It maps the file into memory and trusts it, so a missing or malformed page would kill the process.
 */
export function checkFile(directory: string): void {
  const path = join(directory, 'data.mdb')
  if (!isThere(path)) {
    if (isThere(join(directory, 'lock.mdb'))) throw damaged(`${path} is missing`)
    return
  }
  const fd = askHere<number>('open', path, 'r')
  try {
    const problem = problemOf(sizeOf(fd), (position, into) => {
      fillFrom(fd, into, position)
      return into
    })
    if (problem !== undefined) throw damaged(`${path} ${problem}`)
  } finally {
    askHere('close', fd)
  }
}

function problemOf(size: number, read: Read): string | undefined {
  if (size === 0) return 'is empty'
  const cutShort = `is cut short, at ${size} bytes`
  if (size < META_BYTES) return cutShort
  const first = read(0, Buffer.alloc(META_BYTES))
  if (!isMeta(first)) return hasOtherLayout(first) ? undefined : 'has lost its first page'
  const pageSize = first.readUInt32LE(META.pageSize)
  if (size < 2 * pageSize) return cutShort
  const second = read(pageSize, Buffer.alloc(META_BYTES))
  if (!isMeta(second)) return 'has lost its second page'
  const meta = numberAt(first, META.number) < numberAt(second, META.number) ? second : first
  const roots = META.roots.filter((at) => meta.readBigUInt64LE(at) !== NO_PAGE)
  const transaction = numberAt(meta, META.number)
  // LMDB never writes a page that it frees in the same transaction, so only the trees say how long a whole file is.
  const pages = new Set(roots.map((at) => numberAt(meta, at)))
  const buffer = Buffer.alloc(pageSize)
  for (const number of pages) {
    if ((number + 1) * pageSize > size) return cutShort
    const page = parsePage(read(number * pageSize, buffer), number, transaction)
    if (page === undefined || page.children.some((child) => pages.has(child)))
      return `has overwritten bytes in page ${number}`
    if (page.values.some(({ first, bytes }) => first * pageSize + bytes > size)) return cutShort
    for (const child of page.children) pages.add(child)
  }
  return undefined
}

const isMeta = (page: Buffer): boolean =>
  page.readUInt32LE(META.magic) === MAGIC && page.readUInt16LE(META.version) === 2

/** Other hosts and builds of LMDB have the magic number elsewhere. */
const hasOtherLayout = (page: Buffer): boolean =>
  page.includes('dec0efbe', 'hex') || page.includes('beefc0de', 'hex')
