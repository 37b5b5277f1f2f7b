// Writes the API reference. Fails if it lacks a public export, or if a comment links to nothing.
// The site passes its own folder, `--manual URL` for the way back, and `--index FILE` for the page to
// which it appends all exports, so that its search finds them. `--check` writes nothing.

import { appendFileSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import {
  Application,
  Comment,
  Converter,
  KindRouter,
  ReferenceReflection,
  ReflectionKind,
  type DeclarationReflection,
  type ProjectReflection,
  type Reflection,
} from 'typedoc'
import { importNameOf, LIBRARY } from './entries.ts'
import { isInternal } from './standing.ts'

const { values, positionals } = parseArgs({
  options: { check: { type: 'boolean' }, index: { type: 'string' }, manual: { type: 'string' } },
  allowPositionals: true,
})
const [out = 'docs/api'] = positionals

/** The entry points that get a page, by their sources. */
const ENTRIES = new Map(
  Object.entries(LIBRARY)
    .filter(([name]) => name !== 'internal')
    .map(([name, source]) => [resolve(source), name]),
)

/** What each entry point is for, from the manual's table. */
const PURPOSES = new Map(
  [
    ...readFileSync('docs/reference/exports.md', 'utf8').matchAll(/^\| `(\S+)` +\| (.*?) +\|/gm),
  ].map(([, name, purpose]) => [name!, `Import it to ${purpose!.replaceAll('`', '')}.`]),
)

const typedoc = await Application.bootstrap({
  entryPoints: Object.values(LIBRARY).filter((source) => ENTRIES.has(resolve(source))),
  tsconfig: 'tools/build/tsconfig.docs.json',
  readme: 'none',
  includeVersion: true,
  sortEntryPoints: false,
  excludeExternals: true,
  disableGit: true,
  // The site has no sources to link to.
  ...(values.manual === undefined
    ? { sourceLinkTemplate: '../../../{path}' }
    : {
        disableSources: true,
        favicon: 'tools/site/icon.svg',
        navigationLinks: { Manual: values.manual },
      }),
  // `npm run typecheck` does that, and faster.
  skipErrorChecking: true,
  validation: { notExported: false },
})

/** The public exports of each entry point, according to the compiler. */
const exported = new Map<DeclarationReflection, string[]>()

typedoc.converter.on(Converter.EVENT_CREATE_DECLARATION, (context, entry) => {
  if (!entry.kindOf(ReflectionKind.Module)) return
  const symbol = context.getSymbolFromReflection(entry)!
  const key = ENTRIES.get(resolve(symbol.valueDeclaration!.getSourceFile().fileName))!
  entry.name = importNameOf(key)
  entry.comment = new Comment([{ kind: 'text', text: PURPOSES.get(entry.name) ?? '' }])
  const names = context.checker
    .getExportsOfModule(symbol)
    .filter((it) => !isInternal(key, it.name))
    .map(({ name }) => name)
  exported.set(entry, names)
})

typedoc.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
  for (const [entry, names] of exported) {
    const others = entry.children?.filter(({ name }) => !names.includes(name)) ?? []
    for (const item of others) project.removeReflection(item)
  }
})

const isType = (item: Reflection): boolean =>
  item.kindOf([ReflectionKind.Interface, ReflectionKind.TypeAlias])

/** A type can speak for itself. A function, class or constant needs a comment. */
function isDescribed(item: DeclarationReflection): boolean {
  if (item instanceof ReferenceReflection) return true
  if (isType(item)) return true
  return [item, ...(item.signatures ?? [])].some((part) => part.hasComment())
}

function checkExports(names: readonly string[], entry: DeclarationReflection): void {
  for (const name of names) {
    const item = entry.children?.find((child) => child.name === name)
    if (item === undefined) typedoc.logger.error(`${name} of ${entry.name} is on no page`)
    else if (!isDescribed(item))
      typedoc.logger.error(`${name} of ${entry.name} needs a doc comment`)
  }
}

/** The first sentence of a doc comment, for a cell of a table. */
function summaryOf(item: Reflection): string {
  const comment = item.comment ?? (item as DeclarationReflection).signatures?.[0]?.comment
  const text = (comment?.summary ?? [])
    .map((part) => (part.kind === 'code' ? part.text : part.text.replaceAll('<', '&lt;')))
    .join('')
  const [sentence = ''] = text.split(/(?<=\.)\s|\n\n|```/)
  return sentence.replaceAll('\n', ' ').replaceAll('|', '\\|')
}

/** Returns a section in Markdown for each entry point: its values with their summaries, then its types. */
function indexOf(project: ProjectReflection): string {
  const router = new KindRouter(typedoc)
  router.buildPages(project)
  const sectionOf = (entry: DeclarationReflection): string => {
    const items = (entry.children ?? [])
      .map((item) => {
        const target = item instanceof ReferenceReflection ? item.getTargetReflectionDeep() : item
        return { target, link: `[\`${item.name}\`](../../api/${router.getFullUrl(target)})` }
      })
      .sort((a, b) => rankOf(a.target) - rankOf(b.target))
    const types = items.filter(({ target }) => isType(target)).map(({ link }) => link)
    const rows = items
      .filter(({ target }) => !isType(target))
      .map(({ target, link }) => `| ${link} | ${summaryOf(target)} |\n`)
    const table = `| export | what it does |\n| - | - |\n${rows.join('')}`
    return `\n## ${entry.name}\n\n${table}${types.length > 0 ? `\nTypes: ${types.join(' · ')}\n` : ''}`
  }
  const order = [...PURPOSES.keys()]
  return [...exported.keys()]
    .sort((a, b) => order.indexOf(a.name) - order.indexOf(b.name))
    .map(sectionOf)
    .join('')
}

/** Most classes are errors, which readers look for last. */
const rankOf = (item: Reflection): number => Number(item.kindOf(ReflectionKind.Class))

const project = await typedoc.convert()
if (project !== undefined) {
  exported.forEach(checkExports)
  typedoc.validate(project)
  if (values.check !== true) await typedoc.generateDocs(project, out)
  if (values.index !== undefined) appendFileSync(values.index, indexOf(project))
}
if (typedoc.logger.hasErrors() || typedoc.logger.hasWarnings()) process.exitCode = 1
