import { parse, type ValueNode } from '@humanwhocodes/momoa'
import { messageOf } from 'rxraft'
import { parseTOML, type AST } from 'toml-eslint-parser'
import { syntaxHint } from './misreadings.ts'
import { SettingError } from './settingError.ts'

/** A key of a configuration file with its value. */
export interface Field {
  readonly key: string
  readonly line: number
  readonly value: Value
}

export type Value = { readonly line: number } & (
  | { readonly type: 'scalar'; readonly text: string; readonly written: string }
  | { readonly type: 'list'; readonly items: readonly Value[] }
  | { readonly type: 'table'; readonly fields: readonly Field[] }
)

/** Parses JSON or TOML, by the name of the file or else by its first character. */
export function parseFile(path: string, text: string): readonly Field[] {
  const isJson = /\.jsonc?$/i.test(path) || (!/\.toml$/i.test(path) && /^\s*[{/]/.test(text))
  const root = parseOrExplain(path, text.replace(/\r\n?/g, '\n'), isJson ? 'JSON' : 'TOML')
  if (root.type === 'table') return root.fields
  throw new SettingError(`${path}:${root.line}`, 'expected an object, such as { "id": "a" }')
}

const EXAMPLES = { JSON: '{ "id": "a" }', TOML: 'id = "a"' }

function parseOrExplain(path: string, text: string, format: 'JSON' | 'TOML'): Value {
  try {
    if (format === 'JSON') {
      return fromJson(parse(text, { mode: 'jsonc', allowTrailingCommas: true }).body, text)
    }
    const [table] = parseTOML(text, { tomlVersion: '1.1' }).body
    return { type: 'table', line: 1, fields: table.body.map((it) => tomlField(it, text)) }
  } catch (error) {
    const { lineNumber = 1, line = lineNumber } = error as { line?: number; lineNumber?: number }
    const fault = messageOf(error).replace(/\.?( \(\d+:\d+\))?$/, '')
    const hint = syntaxHint(text.split('\n')[line - 1] ?? '')
    throw new SettingError(
      `${path}:${line}`,
      `${fault}${hint}: expected ${format}, such as ${EXAMPLES[format]}`,
    )
  }
}

function fromJson(node: ValueNode, source: string): Value {
  const { line } = node.loc.start
  if (node.type === 'Array') {
    return { type: 'list', line, items: node.elements.map(({ value }) => fromJson(value, source)) }
  }
  if (node.type !== 'Object') {
    const written = source.slice(node.loc.start.offset, node.loc.end.offset)
    return { type: 'scalar', line, written, text: 'value' in node ? String(node.value) : '' }
  }
  const fields = node.members
    .filter(({ value }) => value.type !== 'Null')
    .map(({ name, value, loc }) => ({
      key: name.type === 'String' ? name.value : name.name,
      line: loc.start.line,
      value: fromJson(value, source),
    }))
  return { type: 'table', line, fields }
}

/** Reads `a.b = 1` as `a = { b = 1 }`. */
function tomlField(node: AST.TOMLKeyValue | AST.TOMLTable, source: string): Field {
  const { line } = node.loc.start
  const [key, ...inner] = node.key.keys.map((it) => (it.type === 'TOMLBare' ? it.name : it.value))
  const value = inner.reduceRight(
    (value, key): Value => ({ type: 'table', line, fields: [{ key, line, value }] }),
    fromToml(node.type === 'TOMLTable' ? node : node.value, source),
  )
  return { key: key!, line, value }
}

function fromToml(node: AST.TOMLContentNode | AST.TOMLTable, source: string): Value {
  const { line } = node.loc.start
  switch (node.type) {
    case 'TOMLArray':
      return { type: 'list', line, items: node.elements.map((it) => fromToml(it, source)) }
    case 'TOMLTable':
    case 'TOMLInlineTable':
      return { type: 'table', line, fields: node.body.map((it) => tomlField(it, source)) }
    case 'TOMLValue':
      return {
        type: 'scalar',
        line,
        written: source.slice(...node.range),
        text: 'datetime' in node ? node.datetime : String(node.value),
      }
  }
}
