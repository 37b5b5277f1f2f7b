import { readdirSync, readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import ts from 'typescript'
import { describe, expect, it } from 'vitest'
import { LIBRARY } from '../../tools/build/entries.ts'

/** All entry points except the simulator, which the guide on testing describes. */
const ENTRIES = Object.values({ ...LIBRARY, testing: 'extensions/testing/cluster.ts' }).map(
  (file) => resolve(file),
)

/** Loads the sources of the library without other packages: this is fast, and enough to know all names. */
function sources(): ts.Program {
  const options: ts.CompilerOptions = {
    noLib: true,
    types: [],
    module: ts.ModuleKind.NodeNext,
    allowImportingTsExtensions: true,
  }
  const host = ts.createCompilerHost(options)
  host.resolveModuleNameLiterals = (names, from) =>
    names.map(({ text }) => ({
      resolvedModule: text.startsWith('.')
        ? { resolvedFileName: resolve(dirname(from), text), extension: ts.Extension.Ts }
        : undefined,
    }))
  return ts.createProgram(ENTRIES, options, host)
}

const program = sources()
const checker = program.getTypeChecker()

/** Returns the rows of all tables in a text, as cells. */
const rowsIn = (text: string): string[][] =>
  text
    .split('\n')
    .filter((line) => line.startsWith('| '))
    .map((line) => line.split(/(?<!\\)\|/).slice(1, -1))
    .map((cells) => cells.map((cell) => cell.trim()))

const page = (name: string): string =>
  readFileSync(new URL(`../../docs/reference/${name}`, import.meta.url), 'utf8')

/** All sources of the key-value store, as one text. */
const kv = ['extensions/admin', 'kv', 'cli']
  .flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) => `${folder}/${file}`),
  )
  .filter((file) => file.endsWith('.ts'))
  .map((file) => readFileSync(file, 'utf8'))
  .join('\n')

describe('docs/reference/options.md', () => {
  const exported = ENTRIES.map((file) => program.getSourceFile(file)!)
    .map((file) => checker.getSymbolAtLocation(file)!)
    .flatMap((module) => checker.getExportsOfModule(module))
    .map((symbol) =>
      symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol,
    )
    .flatMap((symbol) => symbol.declarations ?? [])
    .filter((declaration) => ts.isInterfaceDeclaration(declaration))
    .filter((node) => node.name.text.endsWith('Options'))

  const sections = page('options.md').split(/^## /m)

  it('lists every option', () => {
    const missing = exported.flatMap(({ name, members }) =>
      members
        .map((member) => member.name!.getText())
        .filter((option) => !sections.some((text) => text.includes(`\`${option}\``)))
        .map((option) => `${name.text}.${option}`),
    )
    expect(missing).toEqual([])
  })
})

describe('docs/reference/errors.md', () => {
  const rows = rowsIn(page('errors.md'))

  const classes = new Map(
    program
      .getSourceFiles()
      .flatMap((file) => [...file.statements])
      .filter((statement) => ts.isClassDeclaration(statement))
      .map((node) => [node.name!.text, node]),
  )

  const parentOf = (node: ts.ClassDeclaration): string | undefined =>
    node.heritageClauses?.[0]?.types[0]?.expression.getText()

  const isError = (item: ts.ClassDeclaration | undefined): boolean =>
    item !== undefined &&
    (item.name!.text === 'RaftError' || isError(classes.get(parentOf(item) ?? '')))

  /** Returns the value of a class field, or `undefined` if the constructor sets it. */
  function valueOf(node: ts.ClassDeclaration, field: string): string | undefined {
    const own = node.members.find((member) => member.name?.getText() === field)
    if (own !== undefined) {
      const value = (own as ts.PropertyDeclaration).initializer?.getText()
      return value?.replaceAll("'", '')
    }
    const constructor = node.members.find((member) => ts.isConstructorDeclaration(member))
    const isGiven = constructor?.parameters.some(({ name }) => name.getText() === field) === true
    return isGiven ? undefined : valueOf(classes.get(parentOf(node)!)!, field)
  }

  const RETRYABLE: Readonly<Record<string, string>> = { true: 'yes', false: 'no' }

  const errors = [...classes.values()]
    .filter((node) => isError(node) && node.name!.text !== 'RaftError')
    .map((node) => [
      `\`${node.name!.text}\``,
      `\`${valueOf(node, 'code')}\``,
      valueOf(node, 'outcome') ?? 'either',
      RETRYABLE[valueOf(node, 'retryable') ?? ''] ?? 'depends',
    ])

  it.each(errors)('says what %s is', (name, ...fields) => {
    const row = rows.find(([cell]) => cell === name) ?? []
    expect(row.slice(1, 4)).toEqual(fields)
  })

  it('lists every failure of the HTTP API under its status', () => {
    const failures = [
      ...kv.matchAll(/(?:refuse|problem)\(\s*(\d{3}),\s*'([a-z-]+)'/g),
      ...[...kv.matchAll(/unavailable\(\s*'([a-z-]+)'/g)].map(([all, error]) => [
        all,
        '503',
        error,
      ]),
    ]
    expect(failures.length).toBeGreaterThan(20)
    const missing = failures.filter(
      ([, status, error]) =>
        !rows.some(([cell, errors]) => cell!.includes(status!) && errors!.includes(`\`${error}\``)),
    )
    expect(missing.map(([, status, error]) => `${status} ${error}`)).toEqual([])
  })
})

describe('docs/reference/http-api.md', () => {
  const requests = rowsIn(page('http-api.md')).map(([cell]) => cell!)

  const routes = [...kv.matchAll(/'(\/[a-z/-]+)': \{ (.*?) \}/g)].flatMap(([, path, methods]) =>
    [...methods!.matchAll(/[A-Z]+(?=:)/g)].map(([method]) => `${method} ${path}`),
  )

  it.each(routes)('lists %s', (route) => {
    expect(requests.filter((request) => request.includes(`\`${route}`))).not.toEqual([])
  })
})
