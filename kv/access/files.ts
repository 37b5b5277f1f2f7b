import { existsSync, readFileSync, statSync, truncateSync } from 'node:fs'
import { decodeText } from 'rxraft/internal'
import { writeFile } from '../writeFile.ts'

/** Reads a text file, which must be UTF-8. */
export const readText = (path: string): string => decodeText(readFileSync(path), path)

/** Adds a line with the line ends of the file. A new file is for its owner alone. */
export function appendLine(path: string, line: string): void {
  const before = existsSync(path) ? readFileSync(path) : Buffer.alloc(0)
  const text = decodeText(before, path)
  const end = text.includes('\r\n') ? '\r\n' : '\n'
  // The last line of the file may lack its line end.
  const added = `${/(^|\n)$/.test(text) ? '' : end}${line}${end}`
  try {
    writeFile(path, Buffer.from(added), 'a')
  } catch (error) {
    // After a short write, no server would start with the file.
    if (existsSync(path) && statSync(path).size > before.length) truncateSync(path, before.length)
    throw error
  }
}
