import ts from 'typescript'
import { exportsOf } from './typeOnlyExports.ts'

/**
 * Copies each `@deprecated` comment in the export lists of `source`, an entry point, to its declaration `bundle`.
 * tsup drops those comments, so editors would not strike the names out.
 */
export function withDeprecatedExports(bundle: string, source: string): string {
  const tags = new Map(exportsOf(source).map((it) => [it.name.text, ts.getJSDocDeprecatedTag(it)]))
  return exportsOf(bundle).reduceRight((text, item) => {
    const comment = tags.get(item.name.text)?.parent.getText()
    const start = item.getStart()
    return comment ? `${text.slice(0, start)}\n${comment}\n${text.slice(start)}` : text
  }, bundle)
}
