import ts from 'typescript'

const withTabs = (code: string): string =>
  code.replace(/\n((?: {2})+)/g, (_, spaces: string) => `\n${'\t'.repeat(spaces.length / 2)}`)

/**
 * Indents a script with tabs, and removes its doc comments: editors read those from the declarations.
 * esbuild keeps the ones within classes and objects.
 */
export function compactScript(code: string): string {
  const file = ts.createSourceFile('script.js', code, {
    languageVersion: ts.ScriptTarget.Latest,
    jsDocParsingMode: ts.JSDocParsingMode.ParseNone,
  })
  const parts: string[] = []
  let kept = 0
  const replace = (start: number, end: number, text: string): void => {
    parts.push(withTabs(code.slice(kept, start)), text)
    kept = end
  }
  const visit = (node: ts.Node): void => {
    for (const { pos, end } of ts.getLeadingCommentRanges(code, node.pos) ?? []) {
      const line = code.lastIndexOf('\n', pos)
      const isAlone = code.slice(line, pos).trim() === '' && code[end] === '\n'
      if (pos >= kept && isAlone && code.startsWith('/**', pos)) replace(line, end, '')
    }
    // The spaces within a string are data.
    if (ts.isTemplateLiteralToken(node) || ts.isStringLiteral(node))
      replace(node.getStart(file), node.end, node.getText(file))
    ts.forEachChild(node, visit)
  }
  visit(file)
  return parts.join('') + withTabs(code.slice(kept))
}
