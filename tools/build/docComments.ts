import ts from 'typescript'

/** Editors read doc comments from the declarations, so the scripts need none. esbuild keeps those within classes and objects. */
export function withoutDocComments(code: string): string {
  if (!code.includes('/**')) return code
  const file = ts.createSourceFile('script.js', code, {
    languageVersion: ts.ScriptTarget.Latest,
    jsDocParsingMode: ts.JSDocParsingMode.ParseNone,
  })
  const parts: string[] = []
  let kept = 0
  const visit = (node: ts.Node): void => {
    for (const { pos, end } of ts.getLeadingCommentRanges(code, node.pos) ?? []) {
      const line = code.lastIndexOf('\n', pos)
      const isAlone = code.slice(line, pos).trim() === '' && code[end] === '\n'
      if (pos < kept || !isAlone || !code.startsWith('/**', pos)) continue
      parts.push(code.slice(kept, line))
      kept = end
    }
    ts.forEachChild(node, visit)
  }
  visit(file)
  return parts.join('') + code.slice(kept)
}
