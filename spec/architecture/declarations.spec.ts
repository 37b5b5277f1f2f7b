import { resolve } from 'node:path'
import ts from 'typescript'
import { expect, it } from 'vitest'
import { LIBRARY } from '../../tools/build/entries.ts'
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
