import { cpSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import ts from 'typescript'
import { PRODUCT } from '../ownSpecs/imports.ts'
import { emitPackage } from './emit.ts'
import { graft, type Probe } from './graft.ts'
import { PRELUDE, PROGRAMS } from './programs.ts'
import { findTwins, type Package } from './twins.ts'

const OPTIONS: ts.CompilerOptions = {
  module: ts.ModuleKind.ESNext,
  moduleResolution: ts.ModuleResolutionKind.Bundler,
  target: ts.ScriptTarget.ES2023,
  lib: ['lib.es2023.d.ts'],
  strict: true,
  exactOptionalPropertyTypes: true,
  types: ['node'],
}

/** The new type does not fit the old one, which breaks programs that use such a value. */
const USERS = 'breaks users'

/** The old type does not fit the new one, which breaks programs that make such a value: options, adapters, fakes. */
const MAKERS = 'breaks makers'

export interface Verdict {
  /** Such as `rxraft Part.read breaks makers`, or `the program "a thread" does not compile`. */
  readonly misfits: readonly string[]
  /** The programs that do not compile with the old release, each with its error. */
  readonly skipped: ReadonlyMap<string, string>
}

/** Compares the exported types of two checkouts, and what the compiler makes of the same programs. */
export async function compareTypes(oldRoot: string, nextRoot: string): Promise<Verdict> {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'rxraft-types-')))
  try {
    symlinkSync(resolve('node_modules'), join(directory, 'node_modules'), 'junction')
    const old = await packageOf(oldRoot, join(directory, 'old'))
    const next = await packageOf(nextRoot, join(directory, 'next'))
    const compile = compilerOf([...old.entries.values(), ...next.entries.values()])
    const skipped = failingPrograms(old, compile)
    const broken = [...failingPrograms(next, compile).keys()].filter((name) => !skipped.has(name))
    const twins = findTwins(compile(), old, next)
    const probes = graft(twins)
    const program = compile()
    const misfits = [
      ...broken.map((name) => `the program "${name}" does not compile`),
      ...twins.gone.map((name) => `${name} is gone`),
      ...probes.flatMap((probe) => misfitsIn(program, probe).map((it) => probe.name + it)),
    ]
    return { misfits: [...new Set(misfits)].sort(), skipped }
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

function failingPrograms({ folder }: Package, compile: Compile): Map<string, string> {
  const files = Object.values(PROGRAMS).map((code, i) => {
    writeFileSync(join(folder, `program${i}.ts`), `${PRELUDE};${code}`)
    return join(folder, `program${i}.ts`)
  })
  const program = compile(files)
  return new Map(
    Object.keys(PROGRAMS).flatMap((name, i) => {
      const error = errorIn(program, files[i]!)
      return error === undefined ? [] : [[name, error]]
    }),
  )
}

function errorIn(program: ts.Program, file: string): string | undefined {
  const source = program.getSourceFile(file)
  const [error] = [
    ...program.getSyntacticDiagnostics(source),
    ...program.getSemanticDiagnostics(source),
  ]
  return error && ts.flattenDiagnosticMessageText(error.messageText, ' ')
}

/** A release has no packages of its own, so the compiler gets a copy beside ours. */
async function packageOf(root: string, folder: string): Promise<Package> {
  for (const path of [...PRODUCT, 'tools/build', 'tsconfig.json', 'package.json'])
    cpSync(join(root, path), join(`${folder}-sources`, path), { recursive: true })
  return { folder, entries: await emitPackage(`${folder}-sources`, folder) }
}

type Compile = (files?: readonly string[]) => ts.Program

/** The programs parse each package once. */
function compilerOf(entries: readonly string[]): Compile {
  const [host, parsed] = [ts.createCompilerHost(OPTIONS), new Map<string, ts.SourceFile>()]
  const { getSourceFile } = host
  host.jsDocParsingMode = ts.JSDocParsingMode.ParseNone
  host.getSourceFile = (path, ...rest) => {
    const file = parsed.get(path) ?? getSourceFile(path, ...rest)
    if (file && path.includes('/node_modules/')) parsed.set(path, file)
    return file
  }
  return (files = entries) => ts.createProgram(files, OPTIONS, host)
}

function misfitsIn(program: ts.Program, { kind, file, id }: Probe): string[] {
  const checker = program.getTypeChecker()
  const source = program.getSourceFile(file)!
  // A type that does not compile would fit any other.
  const error = errorIn(program, file)
  if (error !== undefined)
    throw new Error(`the old ${file} does not compile with the new types: ${error}`)
  const probe = source.statements
    .filter(ts.isFunctionDeclaration)
    .find((it) => it.name!.text === id)
  const [old, next, oldMore, nextMore] = probe!.parameters.map((it) =>
    checker.getTypeAtLocation(it),
  )
  if (kind === 'value') {
    const output = compare(checker, oldMore!, nextMore!).filter((it) => it.endsWith(MAKERS))
    const isFit = checker.isTypeAssignableTo(next!, old!)
    return [...(isFit ? [] : [` ${USERS}`]), ...output.map((it) => `()${it}`)]
  }
  const inputs = oldMore && hasMembers(old!) ? compare(checker, oldMore, nextMore!) : []
  const all = [...compare(checker, old!, next!), ...inputs]
  return kind === 'class' ? all.filter((it) => !it.endsWith(MAKERS)) : all
}

const hasMembers = (type: ts.Type): boolean =>
  type.isIntersection()
    ? type.types.every(hasMembers)
    : (type.flags & ts.TypeFlags.Object) !== 0 &&
      type.getProperties().length > 0 &&
      type.getCallSignatures().length === 0 &&
      type.getNumberIndexType() === undefined

const isPublic = ({ name, valueDeclaration }: ts.Symbol): boolean =>
  !name.startsWith('#') &&
  !(valueDeclaration && ts.getCombinedModifierFlags(valueDeclaration) & ts.ModifierFlags.Private)

/** Names each member that does not fit, or else the whole type. */
function compare(checker: ts.TypeChecker, old: ts.Type, next: ts.Type): string[] {
  const directions = (fitsOld: boolean, fitsNext: boolean) => [
    ...(fitsOld ? [] : [USERS]),
    ...(fitsNext ? [] : [MAKERS]),
  ]
  const fits = (from: ts.Type, to: ts.Type) => checker.isTypeAssignableTo(from, to)
  if (!hasMembers(old) || !hasMembers(next))
    return directions(fits(next, old), fits(old, next)).map((it) => ` ${it}`)
  const membersOf = (type: ts.Type) =>
    new Map(type.getProperties().flatMap((it) => (isPublic(it) ? [[it.escapedName, it]] : [])))
  const isOptional = ({ flags }: ts.Symbol) => (flags & ts.SymbolFlags.Optional) !== 0
  const memberFits = (from: ts.Symbol, to: ts.Symbol) =>
    (isOptional(to) || !isOptional(from)) &&
    fits(checker.getTypeOfSymbol(from), checker.getTypeOfSymbol(to))
  const [before, after] = [membersOf(old), membersOf(next)]
  return [...new Map([...before, ...after])].flatMap(([key, member]) => {
    const [a, b] = [before.get(key), after.get(key)]
    const name = member.name.replace(/^__@(\w+)@\d+$/, '[$1]')
    if (b === undefined) return [`.${name} is gone`]
    if (a === undefined) return isOptional(b) ? [] : [`.${name} is new, which ${MAKERS}`]
    return directions(memberFits(b, a), memberFits(a, b)).map((it) => `.${name} ${it}`)
  })
}
