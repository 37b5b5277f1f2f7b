import { closeSync, existsSync, fstatSync, openSync, readSync } from 'node:fs'
import { join } from 'node:path'
import { damaged } from '../custom/records.ts'

// Offsets in version 2 of LMDB's format, on a host with 64 bits.
const PAGE = { flags: 18, lower: 20, body: 24 }
const META = { magic: 24, version: 28, pageSize: 48, roots: [88, 136], lastPage: 144, number: 152 }
const NODE = { flags: 4, keyLength: 6, key: 8 }
const META_BYTES = 160
const MAGIC = 0xbeefc0de
const IS_BRANCH = 1
const IS_OVERFLOW = 1
const NO_PAGE = 2n ** 64n - 1n

type Read = (position: number, length: number) => Buffer

/**
 * Throws `StorageError` if `data.mdb` is emptied or cut short. LMDB would take an empty file for a new database. It maps
 * a short one into memory, so the first missing page would kill the process.
 */
export function checkFile(directory: string): void {
  const path = join(directory, 'data.mdb')
  if (!existsSync(path)) {
    if (existsSync(join(directory, 'lock.mdb'))) throw damaged(`${path} is missing`)
    return
  }
  const fd = openSync(path, 'r')
  try {
    const problem = problemOf(fstatSync(fd).size, (position, length) => {
      const bytes = Buffer.alloc(length)
      readSync(fd, bytes, 0, length, position)
      return bytes
    })
    if (problem !== undefined) throw damaged(`${path} ${problem}`)
  } finally {
    closeSync(fd)
  }
}

function problemOf(size: number, read: Read): string | undefined {
  if (size === 0) return 'is empty'
  const cutShort = `is cut short, at ${size} bytes`
  if (size < META_BYTES) return cutShort
  const first = read(0, META_BYTES)
  if (!isMeta(first)) return hasOtherLayout(first) ? undefined : 'has lost its first page'
  const pageSize = first.readUInt32LE(META.pageSize)
  if (size < 2 * pageSize) return cutShort
  const second = read(pageSize, META_BYTES)
  if (!isMeta(second)) return 'has lost its second page'
  const meta = numberAt(first, META.number) < numberAt(second, META.number) ? second : first
  if ((numberAt(meta, META.lastPage) + 1) * pageSize <= size) return undefined
  // LMDB never writes a page that it frees in the same transaction, so a whole file can be short too.
  return hasAllPages(meta, pageSize, size, read) ? undefined : cutShort
}

const isMeta = (page: Buffer): boolean =>
  page.readUInt32LE(META.magic) === MAGIC && page.readUInt16LE(META.version) === 2

/** Other hosts and builds of LMDB have the magic number elsewhere. */
const hasOtherLayout = (page: Buffer): boolean =>
  page.includes('dec0efbe', 'hex') || page.includes('beefc0de', 'hex')

const numberAt = (bytes: Buffer, at: number): number => Number(bytes.readBigUInt64LE(at))

/** Walks the trees of the keys and of the free pages. */
function hasAllPages(meta: Buffer, pageSize: number, size: number, read: Read): boolean {
  const roots = META.roots.filter((at) => meta.readBigUInt64LE(at) !== NO_PAGE)
  const pages = new Set(roots.map((at) => numberAt(meta, at)))
  for (const number of pages) {
    if ((number + 1) * pageSize > size) return false
    const page = read(number * pageSize, pageSize)
    for (let slot = 0; slot < page.readUInt16LE(PAGE.lower); slot += 2) {
      const node = page.subarray(PAGE.body + page.readUInt16LE(PAGE.body + slot))
      if (page.readUInt16LE(PAGE.flags) & IS_BRANCH) pages.add(node.readUIntLE(0, 6))
      else if (node.readUInt16LE(NODE.flags) & IS_OVERFLOW) {
        const first = numberAt(node, NODE.key + node.readUInt16LE(NODE.keyLength))
        if (first * pageSize + PAGE.body + node.readUInt32LE(0) > size) return false
      }
    }
  }
  return true
}
