/**
 * Control characters, marks that change the direction of text, line separators, and unpaired
 * surrogates.
 */
const UNSAFE =
  // eslint-disable-next-line no-control-regex
  /[\u0000-\u001f\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]|[\ud800-\udbff](?![\udc00-\udfff])|(?<![\ud800-\udbff])[\udc00-\udfff]/g

const SHORT = new Map([
  ['\n', '\\n'],
  ['\r', '\\r'],
  ['\t', '\\t'],
])

/**
 * Escapes untrusted text for a terminal or a log: it cannot move the cursor, start a line or hide
 * characters. Characters in `allowed` are not escaped.
 */
export const printable = (text: string, allowed = ''): string =>
  text.replace(UNSAFE, (found) => (allowed.includes(found) ? found : escaped(found)))

function escaped(character: string): string {
  const code = character.charCodeAt(0)
  return SHORT.get(character) ?? (code < 0x100 ? `\\x${hex(code, 2)}` : `\\u${hex(code, 4)}`)
}

const hex = (code: number, digits: number): string => code.toString(16).padStart(digits, '0')
