import ts from 'typescript'

/**
 * Turns the private interfaces of a declaration file into type aliases. A project with `declaration: true` must
 * write down each type that it infers. TypeScript spells out a private alias, but fails on a private interface.
 */
export function withNameableTypes(text: string): string {
  const { statements } = ts.createSourceFile('types.d.cts', text, ts.ScriptTarget.Latest, true)
  const exported = new Set(statements.filter(ts.isExportDeclaration).flatMap(localNamesOf))
  return statements
    .filter(ts.isInterfaceDeclaration)
    .filter(({ name }) => !exported.has(name.text))
    .reduceRight(
      (text, type) =>
        text.slice(0, type.getStart()) + aliasHead(type) + text.slice(type.members.pos),
      text,
    )
}

const localNamesOf = ({ exportClause, moduleSpecifier }: ts.ExportDeclaration): string[] =>
  moduleSpecifier === undefined && exportClause !== undefined && ts.isNamedExports(exportClause)
    ? exportClause.elements.map(({ name, propertyName = name }) => propertyName.text)
    : []

function aliasHead({ name, typeParameters, heritageClauses }: ts.InterfaceDeclaration): string {
  const parameters = typeParameters?.map((parameter) => parameter.getText()).join(', ')
  const bases = heritageClauses?.[0]?.types.map((base) => base.getText()) ?? []
  return `type ${name.text}${parameters ? `<${parameters}>` : ''} = ${[...bases, '{'].join(' & ')}`
}
