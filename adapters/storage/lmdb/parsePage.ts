// Offsets in version 2 of LMDB's format, on a host with 64 bits.
const PAGE = { number: 0, transaction: 8, flags: 18, lower: 20, upper: 22, body: 24 }
const NODE = { flags: 4, keyLength: 6, key: 8 }
const BRANCH = 1
const LEAF = 2
/** The other flags of a page mean something only in memory. */
const KINDS = 0xff
const IS_OVERFLOW = 1
const HAS_DUPLICATES = 4
const OVERFLOW_BYTES = 24

/** What a page of a tree points to. */
interface Page {
  readonly children: number[]
  /** Values with pages of their own. */
  readonly values: { readonly first: number; readonly bytes: number }[]
}

export const numberAt = (bytes: Buffer, at: number): number => Number(bytes.readBigUInt64LE(at))

/** Returns `undefined` if LMDB cannot have written these bytes as that page, up to that transaction. */
export function parsePage(bytes: Buffer, number: number, transaction: number): Page | undefined {
  const kind = bytes.readUInt16LE(PAGE.flags) & KINDS
  const [lower, upper] = [bytes.readUInt16LE(PAGE.lower), bytes.readUInt16LE(PAGE.upper)]
  if (numberAt(bytes, PAGE.number) !== number || numberAt(bytes, PAGE.transaction) > transaction)
    return undefined
  if ((kind !== BRANCH && kind !== LEAF) || (kind === BRANCH && lower === 0) || lower > upper)
    return undefined
  if (PAGE.body + upper > bytes.length) return undefined
  const page: Page = { children: [], values: [] }
  for (let slot = 0; slot < lower; slot += 2) {
    const node = PAGE.body + bytes.readUInt16LE(PAGE.body + slot)
    if (node < PAGE.body + upper || node + NODE.key > bytes.length) return undefined
    const value = node + NODE.key + bytes.readUInt16LE(node + NODE.keyLength)
    if (value > bytes.length) return undefined
    if (kind === BRANCH) {
      page.children.push(bytes.readUIntLE(node, 6))
      continue
    }
    const [length, flags] = [bytes.readUInt32LE(node), bytes.readUInt16LE(node + NODE.flags)]
    const end = value + (flags & IS_OVERFLOW ? OVERFLOW_BYTES : length)
    const hasKey = value > node + NODE.key
    if (!hasKey || flags & HAS_DUPLICATES || end > bytes.length) return undefined
    if (flags & IS_OVERFLOW)
      page.values.push({ first: numberAt(bytes, value), bytes: PAGE.body + length })
  }
  return page
}
