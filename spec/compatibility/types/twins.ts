import ts from 'typescript'
import { importNameOf } from '../../../tools/build/entries.ts'
import { standingOf } from '../../../tools/build/standing.ts'
import { exportsIn } from '../../architecture/surface.ts'

export interface Package {
  readonly folder: string
  /** The file of each entry point. */
  readonly entries: ReadonlyMap<string, string>
}

export interface Twins {
  /** The new declaration of each old one that is exported or has not changed. */
  readonly twins: ReadonlyMap<ts.Symbol, ts.Symbol>
  /** The exports whose declaration has changed, or that of an internal type which it uses. */
  readonly changed: ReadonlyMap<ts.Symbol, string>
  readonly gone: readonly string[]
}

const statementOf = (node: ts.Node): ts.Node =>
  ts.isVariableDeclaration(node) ? node.parent.parent : node

const isTopLevel = (node: ts.Node): boolean =>
  !ts.isSourceFile(node) && ts.isSourceFile(statementOf(node).parent)

const isInterface = ({ flags }: ts.Symbol): boolean => (flags & ts.SymbolFlags.Interface) !== 0

const textOf = ({ declarations = [] }: ts.Symbol): string =>
  declarations.map((it) => it.getText().replace(/^(export |declare )+/, '')).join('\n')

/** Pairs the declarations of two packages in one program. */
export function findTwins(program: ts.Program, old: Package, next: Package): Twins {
  const checker = program.getTypeChecker()
  const targetOf = (symbol: ts.Symbol) =>
    symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol

  /** The top-level declarations of the package that these nodes name, in order. */
  function namedIn(nodes: readonly ts.Node[], { folder }: Package): ts.Symbol[] {
    const found: ts.Symbol[] = []
    function visit(node: ts.Node): void {
      const symbol = ts.isIdentifier(node) ? checker.getSymbolAtLocation(node) : undefined
      const first = symbol && targetOf(symbol).declarations?.[0]
      if (first && isTopLevel(first) && first.getSourceFile().fileName.startsWith(folder))
        found.push(targetOf(symbol))
      node.forEachChild(visit)
    }
    nodes.forEach(visit)
    return found
  }

  /** Each declaration that these lead to, with those that it names. */
  function graphOf(roots: Iterable<ts.Symbol>, it: Package): Map<ts.Symbol, ts.Symbol[]> {
    const graph = new Map([...roots].map((symbol) => [symbol, [] as ts.Symbol[]]))
    for (const [symbol, uses] of graph) {
      uses.push(...namedIn(symbol.declarations ?? [], it))
      for (const used of uses) if (!graph.has(used)) graph.set(used, [])
    }
    return graph
  }

  const [twins, names] = [new Map<ts.Symbol, ts.Symbol>(), new Map<ts.Symbol, string>()]
  const gone: string[] = []
  for (const [entry, file] of old.entries) {
    const today = next.entries.has(entry) ? exportsIn(program, next.entries.get(entry)!) : []
    for (const symbol of exportsIn(program, file)) {
      if (standingOf(checker, entry, symbol) === 'internal' || names.has(targetOf(symbol))) continue
      const name = `${importNameOf(entry)} ${symbol.name}`
      const twin = today.find((it) => it.name === symbol.name)
      if (twin === undefined) gone.push(name)
      else if (targetOf(twin) !== targetOf(symbol)) {
        twins.set(targetOf(symbol), targetOf(twin))
        names.set(targetOf(symbol), name)
      }
    }
  }

  const [oldUses, nextUses] = [graphOf(twins.keys(), old), graphOf(twins.values(), next)]
  const byText = new Map([...nextUses.keys()].map((symbol) => [textOf(symbol), symbol]))
  for (const symbol of oldUses.keys())
    if (!twins.has(symbol) && byText.has(textOf(symbol)))
      twins.set(symbol, byText.get(textOf(symbol))!)
  // The compiler cannot relate two conditional types that use different interfaces, so these are compared by themselves.
  for (const symbol of oldUses.keys()) {
    if (names.has(symbol) || !isInterface(symbol)) continue
    const namesakes = [...nextUses.keys()].filter(
      (it) => it.name === symbol.name && isInterface(it),
    )
    if (namesakes.length !== 1) continue
    twins.set(symbol, namesakes[0]!)
    names.set(symbol, `internal ${symbol.name}`)
  }
  const hasChanged = (symbol: ts.Symbol, twin: ts.Symbol): boolean =>
    textOf(symbol) !== textOf(twin) ||
    oldUses.get(symbol)!.some((used, i) => twins.get(used) !== nextUses.get(twin)![i])
  for (let size = 0; size !== twins.size;) {
    size = twins.size
    for (const [symbol, twin] of twins)
      if (!names.has(symbol) && hasChanged(symbol, twin)) twins.delete(symbol)
  }
  const changed = [...names].filter(([symbol]) => hasChanged(symbol, twins.get(symbol)!))
  return { twins, changed: new Map(changed), gone }
}
