import ts from 'typescript'

/** The strings, templates and regular expressions of a program, with `*` for each `${…}`. */
export function literalsOf(path: string, code: string): string[] {
  const literals: string[] = []
  const visit = (node: ts.Node): void => {
    // Many specs call their cluster "spec", which would count as the folder of all specs.
    if (ts.isPropertyAssignment(node) && node.getText(source) === "cluster: 'spec'") return
    if (ts.isStringLiteralLike(node) || ts.isRegularExpressionLiteral(node))
      literals.push(node.text)
    else if (ts.isTemplateExpression(node))
      literals.push([node.head.text, ...node.templateSpans.map((it) => it.literal.text)].join('*'))
    ts.forEachChild(node, visit)
  }
  const options = {
    languageVersion: ts.ScriptTarget.Latest,
    jsDocParsingMode: ts.JSDocParsingMode.ParseNone,
  }
  const source = ts.createSourceFile(path, code, options)
  visit(source)
  return literals
}
