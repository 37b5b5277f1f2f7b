import { ConfigError } from '../../../lib/protocol/errors.ts'
import type { Millis } from '../../../lib/protocol/types.ts'

/** A character of a diagram, or a group with its parentheses. */
export interface MarbleFrame {
  /** Time in ms. For a group it is the column of `(`. */
  readonly at: Millis
  /** The text without spaces. */
  readonly text: string
  /** Position of each character of `text` in the original diagram, from 1. */
  readonly positions: readonly number[]
}

/** A parsed diagram. */
export interface MarbleDiagram {
  readonly frames: readonly MarbleFrame[]
  /** Length in ms. */
  readonly length: Millis
}

/** A time at the start or after a space: `10ms`, `1.5s`, `2m`. */
const TIME = /^(\d+(?:\.\d+)?)(ms|s|m)(?= |$)/
const UNIT = { ms: 1, s: 1_000, m: 60_000 }

const millisOf = (time: RegExpExecArray): Millis =>
  Number(time[1]) * UNIT[time[2] as keyof typeof UNIT]

/**
 * Parses a diagram with the syntax of RxJS's marbles. A character takes a column of 1 ms, and `-` is an empty
 * one. Spaces are ignored. A time between spaces passes at once. A group in parentheses happens at its `(`,
 * and takes as many columns as it has characters. With `@16ms` behind it, a character or a group happens at that
 * time, and takes no column.
 *
 * Throws `ConfigError` for unbalanced parentheses.
 */
export function parseMarbles(name: string, picture: string): MarbleDiagram {
  const frames: MarbleFrame[] = []
  let at = 0
  for (let i = 0; i < picture.length;) {
    if (picture[i] === '-') {
      at++
      i++
      continue
    }
    const time = i === 0 || picture[i - 1] === ' ' ? TIME.exec(picture.slice(i)) : null
    if (time !== null) {
      at += millisOf(time)
      i += time[0].length
      continue
    }
    const end = picture[i] === '(' ? findClosing(name, picture, i) : i
    const positions = range(i, end).filter((position) => picture[position] !== ' ')
    const text = positions.map((position) => picture[position]).join('')
    if (text === ')') throw syntaxError(name, picture, i, 'after a ( that it closes')
    i = end + 1
    if (text === '') continue
    const own = picture[i] === '@' ? TIME.exec(picture.slice(i + 1)) : null
    frames.push({ at: own ? millisOf(own) : at, text, positions: positions.map((it) => it + 1) })
    if (own === null) at += text.length
    else i += 1 + own[0].length
  }
  frames.sort((a, b) => a.at - b.at)
  return { frames, length: Math.max(at, (frames.at(-1)?.at ?? -1) + 1) }
}

/** An error at a position of a diagram. `index` counts from 0, the message from 1. */
export function syntaxError(
  name: string,
  picture: string,
  index: number,
  expected: string,
): ConfigError {
  const where = `character ${index + 1} of ${name} '${picture}'`
  return new ConfigError(where, picture[index] ?? 'the end', expected)
}

function findClosing(name: string, picture: string, opening: number): number {
  const end = picture.slice(opening + 1).search(/[()]/) + opening + 1
  if (picture[end] !== ')' || end === opening) {
    throw syntaxError(name, picture, opening, 'closed by a ) before anything else is opened')
  }
  return end
}

const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i)
