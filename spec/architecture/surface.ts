import ts from 'typescript'
import { importNameOf, LIBRARY } from '../../tools/build/entries.ts'
import { isInternal } from '../../tools/build/standing.ts'

/** The compiler calls a destructured parameter `__0`. */
const OPTIONS_PARAMETER = /^(options|definition|plan|simulation|__\d)$/

const targetOf = (checker: ts.TypeChecker, symbol: ts.Symbol): ts.Symbol =>
  symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol

export const isValue = (checker: ts.TypeChecker, symbol: ts.Symbol): boolean =>
  !symbol.declarations?.some(ts.isTypeOnlyExportDeclaration) &&
  (targetOf(checker, symbol).flags & ts.SymbolFlags.Value) !== 0

export function exportsIn(program: ts.Program, file: string): ts.Symbol[] {
  const checker = program.getTypeChecker()
  return checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)!)!)
}

const isOurs = ({ name, declarations }: ts.Symbol): boolean =>
  !/^(#|__)/.test(name) && !declarations?.[0]?.getSourceFile().fileName.includes('node_modules')

/** The properties of a type, or of each member of a union. */
const propertiesOf = (checker: ts.TypeChecker, type: ts.Type): ts.Symbol[] =>
  type.isUnion()
    ? type.types.flatMap((member) => propertiesOf(checker, member))
    : checker.getPropertiesOfType(type).filter(isOurs)

function optionsIn(checker: ts.TypeChecker, types: readonly ts.Type[]): string[] {
  const names = types.flatMap((type) => propertiesOf(checker, type)).map((it) => it.name)
  return [...new Set(names)].sort()
}

const optionTypesOf = (checker: ts.TypeChecker, call: ts.Symbol): ts.Type[] =>
  checker
    .getTypeOfSymbol(call)
    .getNonNullableType()
    .getCallSignatures()
    .flatMap(({ parameters }) => parameters)
    .filter(({ name }) => OPTIONS_PARAMETER.test(name))
    .map((parameter) => checker.getTypeOfSymbol(parameter))

/** Wraps a list of names into indented lines. */
function listOf(label: string, names: readonly string[]): string[] {
  const lines = names.join(' ').match(/\S.{0,80}(?= |$)/g) ?? []
  return lines.map((line, i) => (i === 0 ? `    ${label}: ${line}` : `      ${line}`))
}

/** The options of a function, of a type of options, or of each method of another type. */
function optionLines(
  checker: ts.TypeChecker,
  symbol: ts.Symbol,
  listed: ReadonlySet<ts.Node>,
): string[] {
  const target = targetOf(checker, symbol)
  const list = (label: string, types: ts.Type[]) => listOf(label, optionsIn(checker, types))
  if (!(target.flags & ts.SymbolFlags.Type)) return list('options', optionTypesOf(checker, target))
  const type = checker.getDeclaredTypeOfSymbol(target)
  if (symbol.name.endsWith('Options')) return list('options', [type])
  const isListedElsewhere = ({ parent }: ts.Node): boolean =>
    listed.has(parent) && !target.declarations?.some((own) => own === parent)
  return checker
    .getPropertiesOfType(type)
    .filter((it) => isOurs(it) && !it.declarations?.every(isListedElsewhere))
    .sort(byName)
    .flatMap((method) => list(`${method.name}()`, optionTypesOf(checker, method)))
}

const byName = (a: ts.Symbol, b: ts.Symbol): number => (a.name < b.name ? -1 : 1)

/** Lists the values and then the types of an entry point, each with its options. */
export function surfaceOf(program: ts.Program, entry: string, source: string): string {
  const checker = program.getTypeChecker()
  const listed = new Set(
    Object.values(LIBRARY)
      .flatMap((file) => exportsIn(program, file))
      .flatMap((it) => targetOf(checker, it).declarations ?? []),
  )
  const linesOf = (kind: string, symbol: ts.Symbol): string[] => {
    const head = `  ${kind} ${symbol.name}`
    if (isInternal(entry, symbol.name)) return [`${head} (internal)`]
    return [head, ...optionLines(checker, symbol, listed)]
  }
  const symbols = exportsIn(program, source).sort(byName)
  return [
    importNameOf(entry),
    ...symbols.filter((it) => isValue(checker, it)).flatMap((it) => linesOf('value', it)),
    ...symbols.filter((it) => !isValue(checker, it)).flatMap((it) => linesOf('type', it)),
    '',
  ].join('\n')
}
