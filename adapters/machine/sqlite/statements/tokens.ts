/** A token of SQL. Spaces and comments are no tokens. */
export interface Token {
  readonly kind: 'word' | 'quoted' | 'string' | 'parameter' | 'symbol'
  /** In lower case and without quotes. A parameter stays as it was written. */
  readonly text: string
  readonly start: number
  readonly end: number
}

const LETTER = String.raw`[\w$\x80-\uffff]`

const TOKEN = new RegExp(
  [
    String.raw`([ \t\n\f\r\ufeff]+|--[^\n]*|/\*[^]*?(?:\*/|$))`,
    `((?:'[^']*')+)`,
    '((?:"[^"]*")+|(?:`[^`]*`)+|\\[[^\\]]*\\])',
    String.raw`(\?\d*|[:@$#]${LETTER}+)`,
    `(${LETTER}+)`,
    '[^]',
  ].join('|'),
  'g',
)

function* tokensOf(sql: string): Generator<Token> {
  for (const match of sql.matchAll(TOKEN)) {
    const [written, space, string, quoted, parameter, word] = match
    if (space) continue
    const range = { start: match.index, end: match.index + written.length }
    const text = written.toLowerCase()
    if (parameter) yield { kind: 'parameter', text: written, ...range }
    else if (string) yield { kind: 'string', text: text.slice(1, -1), ...range }
    else if (quoted) yield { kind: 'quoted', text: text.slice(1, -1), ...range }
    else yield { kind: word ? 'word' : 'symbol', text, ...range }
  }
}

/** The comments of both forms, and where each begins. */
export const commentsOf = (sql: string): { text: string; start: number }[] =>
  [...sql.matchAll(TOKEN)].flatMap(({ 0: text, index: start }) =>
    text.startsWith('--') || text.startsWith('/*') ? [{ text, start }] : [],
  )

export const lineEndsIn = (text: string): number => text.split('\n').length - 1

/** Whether these keywords and symbols stand at `at`. */
export const hasAt = (tokens: readonly Token[], at: number, ...texts: string[]): boolean =>
  texts.every((text, i) => {
    const token = tokens[at + i]
    return token?.text === text && (token.kind === 'word' || token.kind === 'symbol')
  })

/** Splits a script into the tokens of each statement. */
export function statementsOf(script: string): Token[][] {
  const statements: Token[][] = [[]]
  for (const token of tokensOf(script)) {
    const tokens = statements.at(-1)!
    if (hasAt([token], 0, ';') && !isWithinTrigger(tokens)) statements.push([])
    else tokens.push(token)
  }
  return statements.filter((tokens) => tokens.length > 0)
}

/** Whether one of these keywords and symbols stands at `at`. */
export const hasOneAt = (tokens: readonly Token[], at: number, texts: readonly string[]): boolean =>
  texts.some((text) => hasAt(tokens, at, text))

const isWithinTrigger = (tokens: readonly Token[]): boolean =>
  hasAt(tokens, 0, 'create') &&
  hasAt(tokens, hasOneAt(tokens, 1, ['temp', 'temporary']) ? 2 : 1, 'trigger') &&
  !hasAt(tokens, tokens.length - 2, ';', 'end')

/** Returns the tokens of each argument, for a function whose name stands at `at`. */
export function argumentsAt(tokens: readonly Token[], at: number): Token[][] {
  const list: Token[][] = [[]]
  for (let i = at + 2, depth = 0; i < tokens.length; i++) {
    if (hasAt(tokens, i, '(')) depth++
    if (hasAt(tokens, i, ')') && --depth < 0) break
    if (depth === 0 && hasAt(tokens, i, ',')) list.push([])
    else list.at(-1)!.push(tokens[i]!)
  }
  return list.filter((argument) => argument.length > 0)
}

export const quote = (name: unknown): string => `"${String(name).replaceAll('"', '""')}"`
