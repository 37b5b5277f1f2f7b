/** A value of DER, the encoding of certificates. */
interface Value {
  readonly tag: number
  readonly content: Uint8Array
}

// RFC 5280, sections 4.1 and 4.2.1.6.
const EXTENSIONS = 0xa3
const ALTERNATIVE_NAMES = Buffer.from([0x55, 0x1d, 0x11])
const URI = 0x86

/**
 * The URIs among the subject alternative names of a certificate that TLS has parsed. Deno's text of these names has
 * no quotes, so one name with a comma in it could pass for two.
 */
export function urisOf(certificate: Uint8Array): string[] {
  const [signed] = partsOf(valuesIn(certificate)[0])
  const [extensions] = partsOf(partsOf(signed).find(({ tag }) => tag === EXTENSIONS))
  return partsOf(extensions)
    .map(partsOf)
    .filter(([id]) => id !== undefined && ALTERNATIVE_NAMES.equals(id.content))
    .flatMap((fields) => partsOf(partsOf(fields.at(-1))[0]))
    .filter(({ tag }) => tag === URI)
    .map(({ content }) => Buffer.from(content).toString('latin1'))
}

const partsOf = (value: Value | undefined): Value[] => (value ? valuesIn(value.content) : [])

/** Splits bytes into values. Returns none if their lengths do not add up. */
function valuesIn(bytes: Uint8Array): Value[] {
  const values: Value[] = []
  let at = 0
  while (at + 2 <= bytes.length) {
    const size = bytes[at + 1]!
    const start = at + 2 + (size < 0x80 ? 0 : size - 0x80)
    const length =
      size < 0x80 ? size : bytes.subarray(at + 2, start).reduce((sum, byte) => sum * 256 + byte, 0)
    values.push({ tag: bytes[at]!, content: bytes.subarray(start, start + length) })
    at = start + length
  }
  return at === bytes.length ? values : []
}
