// Writes the API reference. Fails if it lacks an export, or if a comment links to nothing.

import { resolve } from 'node:path'
import {
  Application,
  Converter,
  ReferenceReflection,
  ReflectionKind,
  type DeclarationReflection,
} from 'typedoc'
import { LIBRARY } from './entries.ts'

const OUT = 'docs/api'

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
  sourceLinkTemplate: '../../../{path}',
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

const project = await typedoc.convert()
if (project !== undefined) {
  exported.forEach(checkExports)
  typedoc.validate(project)
  await typedoc.generateDocs(project, OUT)
}
if (typedoc.logger.hasErrors() || typedoc.logger.hasWarnings()) process.exitCode = 1
