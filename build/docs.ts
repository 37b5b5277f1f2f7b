// Writes the API reference. Fails if it lacks an export, or if a comment links to nothing.
// The site passes its own folder, `--manual URL` for the way back, and `--index FILE` for a page that
// brings the exports into its search.

import { writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import {
  Application,
  Converter,
  KindRouter,
  ReferenceReflection,
  ReflectionKind,
  type DeclarationReflection,
  type ProjectReflection,
} from 'typedoc'
import { LIBRARY } from './entries.ts'

const { values, positionals } = parseArgs({
  options: { index: { type: 'string' }, manual: { type: 'string' } },
  allowPositionals: true,
})
const [out = 'docs/api'] = positionals

/** The name under which programs import each source. */
const IMPORT_NAMES = new Map(
  Object.entries(LIBRARY).map(([name, source]) => [
    resolve(source),
    name === 'index' ? 'rxraft' : `rxraft/${name}`,
  ]),
)

const typedoc = await Application.bootstrap({
  entryPoints: Object.values(LIBRARY),
  tsconfig: 'build/tsconfig.docs.json',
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
        favicon: 'site/icon.svg',
        navigationLinks: { Manual: values.manual },
      }),
  // `npm run typecheck` does that, and faster.
  skipErrorChecking: true,
  validation: { notExported: false },
})

/** What each entry point exports, according to the compiler. */
const exported = new Map<DeclarationReflection, string[]>()

typedoc.converter.on(Converter.EVENT_CREATE_DECLARATION, (context, entry) => {
  if (!entry.kindOf(ReflectionKind.Module)) return
  const symbol = context.getSymbolFromReflection(entry)!
  entry.name = IMPORT_NAMES.get(resolve(symbol.valueDeclaration!.getSourceFile().fileName))!
  const names = context.checker.getExportsOfModule(symbol).map(({ name }) => name)
  exported.set(entry, names)
})

/** A type can speak for itself. A function, class or constant needs a comment. */
function isDescribed(item: DeclarationReflection): boolean {
  if (item instanceof ReferenceReflection) return true
  if (item.kindOf([ReflectionKind.Interface, ReflectionKind.TypeAlias])) return true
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

/** Returns a page in Markdown that links to the page of each export. */
function indexOf(project: ProjectReflection): string {
  const router = new KindRouter(typedoc)
  router.buildPages(project)
  const sections = [...exported.keys()].map((entry) => {
    const links = (entry.children ?? []).map((item) => {
      const target = item instanceof ReferenceReflection ? item.getTargetReflectionDeep() : item
      return `[\`${item.name}\`](../../api/${router.getFullUrl(target)})`
    })
    return `## ${entry.name}\n\n${links.join(' · ')}\n`
  })
  return [
    '# All exports\n',
    'Each name leads to its signature in the API reference.\n',
    ...sections,
  ].join('\n')
}

const project = await typedoc.convert()
if (project !== undefined) {
  exported.forEach(checkExports)
  typedoc.validate(project)
  await typedoc.generateDocs(project, out)
  if (values.index !== undefined) writeFileSync(values.index, indexOf(project))
}
if (typedoc.logger.hasErrors() || typedoc.logger.hasWarnings()) process.exitCode = 1
