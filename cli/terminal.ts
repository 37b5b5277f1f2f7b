import type { Sentence } from '../extensions/admin/overview/view.ts'
import { printable } from '../extensions/admin/printable.ts'

/** Parameters of the escape sequence that sets each style. */
const STYLES = {
  strong: '1',
  faint: '2',
  warning: '1;33',
  outage: '1;31',
  term0: '34',
  term1: '35',
  term2: '36',
} as const

export type Style = keyof typeof STYLES

/** Text in one style. */
export interface Span {
  readonly text: string
  readonly style: Style | undefined
}

export type Line = readonly Span[]

/** Escapes the text, so that names and keys cannot control the terminal. */
export const span = (text: string, style?: Style): Span => ({ text: printable(text), style })

export const sentence = (parts: Sentence): Line =>
  parts.map((part) => (typeof part === 'string' ? span(part) : span(part.strong, 'strong')))

export const textOf = (line: Line): string => line.map(({ text }) => text).join('')

/** Pads or cuts text to this number of characters. */
export function fit(text: string, width: number): string {
  const characters = [...printable(text)]
  return characters.length > width
    ? `${characters.slice(0, width - 1).join('')}…`
    : characters.join('') + ' '.repeat(width - characters.length)
}

/** Breaks a line between words. */
export function wrap(line: Line, width: number): readonly Line[] {
  const lines: Span[][] = [[]]
  for (const { text, style } of line) {
    for (const word of text.split(/(?<= )/)) {
      const used = textOf(lines.at(-1)!).length
      if (used > 0 && used + word.trimEnd().length > width) lines.push([])
      lines.at(-1)!.push({ text: word, style })
    }
  }
  return lines
}

/** The line with the escape sequences of its styles. */
export const styled = (line: Line): string =>
  line
    .map(({ text, style }, i) =>
      style === line[i - 1]?.style ? text : `\x1b[0${style ? `;${STYLES[style]}` : ''}m${text}`,
    )
    .join('') + '\x1b[0m'
