import { printable } from 'rxraft/internal'

export { printable }

/** Escapes the same characters as `printable`, in JSON. The JSON keeps its meaning. */
export const printableJson = (json: string): string =>
  printable(json) === json ? json : unicodeEscaped(json)

/** Quotes untrusted text as one word of a shell command. */
export function shellWord(text: string): string {
  if (printable(text) === text) return `'${text.replaceAll("'", "'\\''")}'`
  return `$'${unicodeEscaped(text.replace(/[\\']/g, '\\$&'))}'`
}

const unicodeEscaped = (text: string): string =>
  text.replace(/[^ -~]/gu, (found) =>
    printable(found) === found ? found : `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
