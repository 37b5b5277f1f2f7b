import ts from 'typescript'

export const exportsOf = (text: string): ts.ExportSpecifier[] =>
  ts
    .createSourceFile('types.d.ts', text, ts.ScriptTarget.Latest, true)
    .statements.filter(ts.isExportDeclaration)
    .flatMap(({ exportClause }) =>
      exportClause !== undefined && ts.isNamedExports(exportClause) ? exportClause.elements : [],
    )

/**
 * Writes `type` before each export of `bundle` that has it in `source`, the declaration of the same entry point.
 * tsup drops that word for a class, so an import of the class would compile, and then fail when it runs.
 */
export function withTypeOnlyExports(bundle: string, source: string): string {
  const types = new Set(
    exportsOf(source)
      .filter(ts.isTypeOnlyExportDeclaration)
      .map(({ name }) => name.text),
  )
  return exportsOf(bundle)
    .filter((item) => types.has(item.name.text) && !ts.isTypeOnlyExportDeclaration(item))
    .map((item) => item.getStart())
    .reduceRight((text, start) => `${text.slice(0, start)}type ${text.slice(start)}`, bundle)
}
