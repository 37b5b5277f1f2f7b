import { printable } from '../../../extensions/admin/printable.ts'
import type { Encoded } from '../../../extensions/admin/http/values.ts'

/** More characters than any cell shows. */
const PREVIEW_LENGTH = 200

/** The beginning of a value, on one line. */
export const previewOf = ({ value, encoding }: Encoded): string =>
  (encoding === 'base64' ? 'base64:' : '') + printable(value.slice(0, PREVIEW_LENGTH))

/** The whole value. Indents JSON only if parsing loses nothing, such as digits of a long number. */
export function formatValue({ value, encoding }: Encoded): string {
  if (encoding === 'base64') return `base64:${value}`
  return printable(indented(value), '\r\n\t')
}

function indented(text: string): string {
  try {
    const parsed: unknown = JSON.parse(text)
    return JSON.stringify(parsed) === text.trim() ? JSON.stringify(parsed, null, 2) : text
  } catch {
    return text
  }
}

/** Such as `41 s`, `29 min`, `5 h` or `3 days`. */
export function formatSeconds(seconds: number): string {
  if (seconds < 60) return `${Math.floor(seconds)} s`
  if (seconds < 7_200) return `${Math.round(seconds / 60)} min`
  return seconds < 172_800
    ? `${Math.round(seconds / 3_600)} h`
    : `${Math.round(seconds / 86_400)} days`
}
