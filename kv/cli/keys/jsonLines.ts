import { messageOf } from 'rxraft'
import { decodeTextChunks } from 'rxraft/internal'
import { MAX_TTL } from '../../http/keyRoutes.ts'
import { MAX_KEY_BYTES } from '../../store/keys.ts'

/** A key to import, and the number of its line. */
export interface KeyLine {
  readonly line: number
  readonly key: string
  readonly value: Uint8Array
  /** Seconds until the key expires. */
  readonly ttl: number | undefined
}

const FIELDS = ['key', 'value', 'encoding', 'ttl', 'version']
const EXPECTED = 'expected one object a line, such as {"key":"greeting","value":"hello"}'

/** Reads all keys of a file. Of two lines with one key, the later counts. Throws at the first wrong line. */
export async function readKeyLines(
  source: AsyncIterable<Uint8Array>,
  name: string,
): Promise<KeyLine[]> {
  const keys = new Map<string, KeyLine>()
  let line = 0
  for await (const text of linesOf(source, name)) {
    line++
    try {
      // `trim` removes byte order marks too, which joined files have in the middle.
      const parsed = text.trim() === '' ? undefined : parseLine(text.trim())
      if (parsed !== undefined) keys.set(parsed.key, { line, ...parsed })
    } catch (cause) {
      throw new Error(`${name}, line ${line}: ${messageOf(cause)}. Nothing was imported`, { cause })
    }
  }
  return [...keys.values()]
}

/** Splits by itself, because `readline` also ends a line at U+2028, which JSON allows in a string. */
async function* linesOf(source: AsyncIterable<Uint8Array>, name: string): AsyncGenerator<string> {
  let rest = ''
  for await (const text of decodeTextChunks(source, name)) {
    rest += text
    if (!/[\r\n]/.test(text)) continue
    const lines = rest.split(/\r\n|\n|\r(?!$)/)
    rest = lines.pop()!
    yield* lines
  }
  yield* rest.split('\r')
}

function parseLine(text: string): Omit<KeyLine, 'line'> {
  const fields = parseObject(text)
  const unknown = Object.keys(fields).find((field) => !FIELDS.includes(field))
  if (unknown !== undefined)
    throw new Error(`unknown field ${JSON.stringify(unknown)}: expected ${FIELDS.join(', ')}`)
  const { key, value, encoding, ttl } = fields
  if (!isText(key) || key === '' || Buffer.byteLength(key) > MAX_KEY_BYTES) {
    throw new Error(`"key" should be a string of 1 to ${MAX_KEY_BYTES} bytes`)
  }
  return { key, value: parseValue(value, encoding ?? 'utf8'), ttl: parseTtl(ttl) }
}

function parseObject(text: string): Record<string, unknown> {
  if (!text.startsWith('{')) throw new Error(EXPECTED)
  try {
    return JSON.parse(text) as Record<string, unknown>
  } catch (cause) {
    throw new Error(`${messageOf(cause)}: ${EXPECTED}`, { cause })
  }
}

/** UTF-8 cannot hold half of a surrogate pair. */
const isText = (text: unknown): text is string => typeof text === 'string' && !/\p{Cs}/u.test(text)

function parseValue(value: unknown, encoding: unknown): Uint8Array {
  if (!isText(value)) throw new Error('"value" should be a string')
  if (encoding === 'utf8' || encoding === 'utf-8') return Buffer.from(value)
  if (encoding !== 'base64') throw new Error('"encoding" should be "utf8" or "base64"')
  const digits = value.replace(/\s/g, '').replace(/==?$/, '')
  if (/[^\w+/-]/.test(digits) || digits.length % 4 === 1) throw new Error('"value" is not base64')
  return Buffer.from(digits, 'base64')
}

function parseTtl(ttl: unknown): number | undefined {
  if (ttl === undefined || ttl === null) return undefined
  if (typeof ttl === 'number' && Number.isInteger(ttl) && ttl >= 1 && ttl <= MAX_TTL) return ttl
  throw new Error(`"ttl" should be a whole number of seconds from 1 to ${MAX_TTL}`)
}
