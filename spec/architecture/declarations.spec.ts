import { resolve } from 'node:path'
import ts from 'typescript'
import { expect, it } from 'vitest'
import { LIBRARY } from '../../tools/build/entries.ts'

const declarationOf = (entry: string): string => `dist/${entry}.d.cts`
const program = ts.createProgram(Object.keys(LIBRARY).map(declarationOf), {
  module: ts.ModuleKind.Node16,
  types: [],
})
const checker = program.getTypeChecker()

const isValue = (symbol: ts.Symbol): boolean =>
  !symbol.declarations?.some(ts.isTypeOnlyExportDeclaration) &&
  ((symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol).flags &
    ts.SymbolFlags.Value) !==
    0

it.each(Object.entries(LIBRARY))(
  'the built types of %s declare exactly its values',
  async (entry, source) => {
    const module = checker.getSymbolAtLocation(program.getSourceFile(declarationOf(entry))!)!
    const declared = checker
      .getExportsOfModule(module)
      .filter(isValue)
      .map(({ name }) => name)
    expect(declared.sort()).toEqual(Object.keys((await import(resolve(source))) as object).sort())
  },
)
