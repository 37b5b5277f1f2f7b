import { existsSync, readFileSync, statSync, truncateSync } from 'node:fs'
import { writeFile } from '../writeFile.ts'

/** Reads a text file in UTF-8 or UTF-16, of which every byte counts. */
export function readText(path: string): string {
  const bytes = readFileSync(path)
  if (isText(bytes)) return textIn(bytes)
  throw new Error(`${path} ${NO_TEXT}`)
}

/** Whether `textIn` reads these bytes as they were meant. */
export function isText(bytes: Uint8Array): boolean {
  try {
    return !isWide(new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes))
  } catch {
    return false
  }
}

/** Reads a file whose comments may be in any encoding. Its parser must refuse U+FFFD everywhere else. */
export function readCommentedText(path: string): string {
  const text = textIn(readFileSync(path))
  if (isWide(text)) throw new Error(`${path} ${NO_TEXT}`)
  return text
}

export const NO_TEXT = 'is no text in UTF-8, or in UTF-16 with a byte order mark: save it as UTF-8'

/** UTF-32, and UTF-16 without its mark, decode without an error, but a zero stands beside each letter. */
const isWide = (text: string): boolean => /^[^]?(\0[^]){3}/.test(text)

/** Decodes UTF-8, and UTF-16 with a byte order mark, which the `>` of PowerShell writes. */
export function textIn(bytes: Uint8Array): string {
  return new TextDecoder(encodingOf(bytes)).decode(bytes)
}

/** Adds a line in the encoding and with the line ends of the file. A new file is for its owner alone. */
export function appendLine(path: string, line: string): void {
  const before = existsSync(path) ? readFileSync(path) : Buffer.alloc(0)
  const text = before.length === 0 ? '' : readCommentedText(path)
  const end = text.includes('\r\n') ? '\r\n' : '\n'
  // The last line of the file may lack its line end.
  const added = `${/(^|\n)$/.test(text) ? '' : end}${line}${end}`
  const encoding = encodingOf(before)
  const bytes = Buffer.from(added, encoding === 'utf-8' ? 'utf8' : 'utf16le')
  try {
    writeFile(path, encoding === 'utf-16be' ? bytes.swap16() : bytes, 'a', 0o600)
  } catch (error) {
    // After a short write, no server would start with the file.
    if (existsSync(path) && statSync(path).size > before.length) truncateSync(path, before.length)
    throw error
  }
}

export const encodingOf = (start: Uint8Array): string =>
  UTF_16.find(([first, second]) => start[0] === first && start[1] === second)?.[2] ?? 'utf-8'

const UTF_16 = [
  [0xff, 0xfe, 'utf-16le'],
  [0xfe, 0xff, 'utf-16be'],
] as const
