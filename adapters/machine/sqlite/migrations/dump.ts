import { pipeline } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { decodeTextChunks } from '../../../../lib/support/strictText.ts'
import type { Connection } from '../drivers.ts'
import { errorOfPrepare, errorOfUse, withSingleQuotes } from './doubleQuotes.ts'
import { messageOf } from '../errors.ts'
import { fileChunks } from '../files/fileChunks.ts'
import { hasAt, hasOneAt, lineEndsIn, statementsOf, type Token } from '../statements/tokens.ts'

/** Runs a file of SQL in pieces, so that it can be larger than the memory. `start` has its first bytes. */
export async function runDump(connection: Connection, path: string, start: Buffer): Promise<void> {
  let [text, line, unfinished] = ['', 1, 0]
  const run = (statements: readonly Token[][]): void => {
    for (const tokens of statements) {
      try {
        if (!isLeftOut(tokens)) runStatement(connection, portable(text, tokens), tokens)
      } catch (cause) {
        const at = line + lineEndsIn(text.slice(0, tokens[0]!.start))
        throw new Error(`line ${at}: ${messageOf(cause)}`, { cause })
      }
    }
  }
  for await (const piece of decodeTextChunks(bytesOf(path, start), path)) {
    text += piece
    // A long statement must not be read again for each piece.
    if (text.length < 2 * unfinished) continue
    const statements = statementsOf(text)
    const open = statements.findIndex((tokens) => tokens.some(isOpenQuote))
    run(statements.slice(0, open))
    const end = statements.at(open)?.[0]!.start ?? 0
    line += lineEndsIn(text.slice(0, end))
    text = text.slice(end)
    unfinished = text.length
  }
  run(statementsOf(text))
  if (connection.isInTransaction()) throw new Error('the dump is cut off before its COMMIT')
}

function runStatement(connection: Connection, sql: string, tokens: readonly Token[]): void {
  if (hasAt(tokens, 0, 'create') && hasOneAt(tokens, 1, ['view', 'trigger']))
    return connection.exec(withSingleQuotes(sql, (text) => errorOfUse(connection, text)))
  try {
    connection.exec(sql)
  } catch (error) {
    const mended = withSingleQuotes(sql, (text) => errorOfPrepare(connection, text))
    if (mended === sql) throw error
    connection.exec(mended)
  }
}

const isOpenQuote = ({ kind, text }: Token): boolean => kind === 'symbol' && `'"\`[`.includes(text)

function bytesOf(path: string, start: Buffer): AsyncIterable<Buffer> {
  const file = fileChunks(path)
  // The last stream reports the errors of both.
  return start.toString('hex', 0, 2) === '1f8b' ? pipeline(file, createGunzip(), () => {}) : file
}

/** Not every build has the table of samples, and SQLite creates the one of sequences by itself. */
const isLeftOut = (tokens: readonly Token[]): boolean =>
  tokens[2]?.text === 'sqlite_stat4' ||
  (hasAt(tokens, 0, 'create', 'table') && tokens[2]?.text === 'sqlite_sequence')

/** From version 3.50 on, a dump has `unistr('a\u000ab')` for a text with line ends. Older versions lack the function. */
function portable(script: string, tokens: readonly Token[]): string {
  let sql = ''
  let from = tokens[0]!.start
  for (let at = 0; hasAt(tokens, 0, 'insert') && at < tokens.length; at++) {
    if (!hasAt(tokens, at, 'unistr', '(') || !hasAt(tokens, at + 3, ')')) continue
    const literal = script.slice(tokens[at + 2]!.start, tokens[at + 2]!.end)
    const plain = unescaped(literal)
    if (tokens[at + 2]!.kind !== 'string' || plain === undefined) continue
    sql += script.slice(from, tokens[at]!.start) + plain
    from = tokens[at + 3]!.end
  }
  return sql + script.slice(from, tokens.at(-1)!.end)
}

const ESCAPE = /\\(?:\\|u00(?!00)([01][\da-f]))/g

/** Knows the escapes that dumps have: the backslash, and control characters. */
function unescaped(literal: string): string | undefined {
  if (literal.replace(ESCAPE, '').includes('\\')) return undefined
  return literal.replace(ESCAPE, (_, code?: string) =>
    code === undefined ? '\\' : String.fromCharCode(parseInt(code, 16)),
  )
}
