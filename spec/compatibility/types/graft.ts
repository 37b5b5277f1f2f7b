import { writeFileSync } from 'node:fs'
import ts from 'typescript'
import type { Twins } from './twins.ts'

/** A function with the old and the new type of an export as its parameters, and then their `Inputs`. */
export interface Probe {
  readonly name: string
  readonly kind: 'type' | 'class' | 'value'
  readonly file: string
  readonly id: string
}

/** The compiler compares the parameters of a method in both directions, and these only in the safe one. */
const INPUTS = `
type Input$<F> = F extends (...given: infer Given) => unknown ? (...given: Given) => void : unknown
type Inputs$<T> = { [Key in keyof T]: Input$<T[Key]> }
type Output$<F> = F extends (...given: never) => infer Result ? Result : F
type Static$<T extends abstract new (...given: never) => unknown> =
  Omit<T, 'prototype'> & { new: (...given: ConstructorParameters<T>) => void }
`

const fileOf = (symbol: ts.Symbol): ts.SourceFile => symbol.declarations![0]!.getSourceFile()

/**
 * Makes the old declarations use the new types, as a program does after an upgrade. So each export is compared by
 * itself, a difference shows only where it arises, and there is one copy of each class and symbol.
 */
export function graft({ twins, changed }: Twins): Probe[] {
  const edits = new Map<ts.SourceFile, [at: number, text: string][]>()
  const insert = (file: ts.SourceFile, text: string, at = file.end) =>
    edits.set(file, [...(edits.get(file) ?? []), [at, text]])
  const probes: Probe[] = []
  for (const [i, [symbol, twin]] of [...twins].entries()) {
    const [{ name }, file] = [symbol, fileOf(symbol)]
    const declarations = symbol.declarations!
    for (const it of declarations) insert(file, '$old', ts.getNameOfDeclaration(it)!.end)
    insert(fileOf(twin), `\nexport { ${twin.name} as twin${i} }`)
    insert(file, `\nimport { twin${i} as ${name} } from ${JSON.stringify(pathOf(twin))}`)
    if (ts.getCombinedModifierFlags(declarations[0]!) & ts.ModifierFlags.Export)
      insert(file, `\nexport { ${name} }`)
    if (!changed.has(symbol)) continue
    if (!probes.some((probe) => probe.file === file.fileName)) insert(file, INPUTS)
    for (const [kind, parameters, types] of signaturesOf(symbol)) {
      const id = `probe${probes.length}`
      const list = types.map((type, place) => `_${place}: ${type}`).join(', ')
      insert(file, `\nexport declare function ${id}${parameters}(${list}): void`)
      probes.push({ name: changed.get(symbol)!, kind, file: file.fileName, id })
    }
  }
  for (const [{ fileName, text }, all] of edits) {
    const sorted = all.toSorted(([a], [b]) => a - b)
    const parts = sorted.map(([at, added], i) => text.slice(sorted[i - 1]?.[0], at) + added)
    writeFileSync(fileName, parts.join(''))
  }
  return probes
}

const pathOf = (symbol: ts.Symbol): string => fileOf(symbol).fileName.replace(/d\.ts$/, 'ts')

function* signaturesOf({ name, flags, declarations }: ts.Symbol) {
  const both = (wrap: (it: string) => string) => [wrap(`${name}$old`), wrap(name)]
  const isClass = (flags & ts.SymbolFlags.Class) !== 0
  if (flags & ts.SymbolFlags.Type) {
    const { typeParameters = [] } = declarations!.find(
      (it) => ts.isInterfaceDeclaration(it) || ts.isTypeAliasDeclaration(it) || ts.isClassLike(it),
    ) as { typeParameters?: readonly ts.TypeParameterDeclaration[] }
    const list = (items: string[]) => (items.length > 0 ? `<${items.join(', ')}>` : '')
    const given = list(typeParameters.map((it) => it.name.text))
    const types = [...both((it) => it + given), ...both((it) => `Inputs$<${it}${given}>`)]
    const declared = typeParameters.map((it) => it.getText().replace(/^(in |out )+/, ''))
    yield [isClass ? 'class' : 'type', list(declared), types] as const
  }
  if (isClass) yield ['class', '', both((it) => `Static$<typeof ${it}>`)] as const
  else if (flags & ts.SymbolFlags.Value)
    yield [
      'value',
      '',
      [...both((it) => `typeof ${it}`), ...both((it) => `Output$<typeof ${it}>`)],
    ] as const
}
