import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import ts from 'typescript'
import { expect, it } from 'vitest'
import { importNameOf, LIBRARY } from '../../tools/build/entries.ts'
import { isDeprecated } from '../../tools/build/standing.ts'
import { exportsIn, isValue } from './surface.ts'

const declarationOf = (entry: string): string => `dist/${entry}.d.cts`
const program = ts.createProgram(Object.keys(LIBRARY).map(declarationOf), {
  module: ts.ModuleKind.Node16,
  types: [],
})
const checker = program.getTypeChecker()

it.each(Object.entries(LIBRARY))(
  'the built types of %s declare exactly its values',
  async (entry, source) => {
    const declared = exportsIn(program, declarationOf(entry))
      .filter((it) => isValue(checker, it))
      .map(({ name }) => name)
    expect(declared.sort()).toEqual(Object.keys((await import(resolve(source))) as object).sort())
  },
)

const lists = readFileSync('spec/architecture/surface.txt', 'utf8').split('\n\n')

it.each(Object.keys(LIBRARY))(
  'the built types of %s mark exactly its deprecated names',
  (entry) => {
    const list = lists.find((it) => it.startsWith(`${importNameOf(entry)}\n`))!
    const marked = exportsIn(program, declarationOf(entry)).filter((it) =>
      isDeprecated(checker, it),
    )
    expect(new Set(marked.map(({ name }) => name))).toEqual(
      new Set(list.match(/\S+(?= \(deprecated\))/g)),
    )
  },
)
