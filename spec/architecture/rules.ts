import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { posix } from 'node:path'
import ts from 'typescript'

/** One import of a file. */
interface Import {
  readonly from: string
  readonly typeOnly: boolean
}

/** The parts of a source file that the rules check. */
interface Source {
  readonly path: string
  readonly imports: readonly Import[]
  /** Names that the file uses without declaring them, with their members, such as `Math.random`. */
  readonly globals: ReadonlySet<string>
  /** Language features that this project does not use. */
  readonly features: readonly string[]
}

const FOLDERS = [
  'lib',
  'operators',
  'adapters',
  'coordination',
  'replica',
  'testing',
  'admin',
  'kv',
  'cli',
  'tools',
  'examples',
  'bench',
  'spec',
]

const PUBLIC =
  /^rxraft(\/(admin|core|operators|coordination|replica|metrics|testing|client|client\/server|client\/websocket|kv|machine\/[a-z]+|storage\/[a-z]+|transport\/[a-z]+))?$/

/** The only values that adapters may import from lib and operators. Types are always allowed. */
const ADAPTER_VALUES = [
  'lib/clock/chance.ts',
  'lib/comparison/hashValue.ts',
  ...[
    'lib/errors.ts',
    'lib/batch.ts',
    'lib/support/arena.ts',
    'lib/members.ts',
    'lib/support/integers.ts',
  ],
  ...['lib/support/fifo.ts', 'lib/support/values.ts', 'operators/support/crc32.ts'],
  ...['operators/options/names.ts', 'operators/options/optionCheck.ts'],
]

/** Values that the client shares with the engine, so that both use the same names, limits and encoding. */
const CLIENT_VALUES = [
  ...ADAPTER_VALUES,
  ...['lib/requests/sessions.ts', 'operators/codec.ts'],
  ...['lib/support/sequenceMap.ts', 'lib/requests/sessionWindow.ts'],
  ...['operators/support/deadlines.ts', 'operators/support/monotonic.ts'],
]

/** A machine in a worker thread loads the application's module, and encodes its messages. */
const WORKER_IMPORTS: Readonly<Record<string, string>> = {
  'adapters/machine/sqlite/worker.ts': 'url',
  'adapters/machine/sqlite/messages.ts': 'operators/codec.ts',
}

/** Pure functions must not use these. */
const IMPURE = [
  ...['Date', 'Math.random', 'performance', 'console', 'process', 'Buffer', 'crypto', 'globalThis'],
  ...['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask', 'Promise', 'fetch', 'require'],
]

/** Streams take clocks and random numbers from a scheduler or a seeded source. */
const CLOCK_AND_CHANCE = ['Date', 'Math.random', 'performance', 'setTimeout', 'setInterval']

/** Files that provide the default clock and the default random numbers, and other exceptions. */
const EXCEPTIONS: Readonly<Record<string, readonly string[]>> = {
  'operators/support/monotonic.ts': ['performance', 'setTimeout'],
  'operators/options/options.ts': ['Math.random', 'Date'],
  // A backup names its time, and a restored cluster takes its indexes from the wall clock.
  'operators/features/backup/createBackup.ts': ['Date'],
  'operators/features/backup/newPosition.ts': ['Date'],
  'operators/features/backup/types.ts': ['Date'],
  // Servers on other machines watch this file in real time.
  'adapters/storage/file/livenessFile.ts': ['setTimeout', 'setInterval'],
  // Laws wait for real disks and sockets.
  'testing/laws/eventually.ts': ['performance', 'setTimeout'],
  'testing/laws/storage/storageLaws.ts': ['performance'],
  'coordination/client/link.ts': ['performance'],
  // These files turn given times into dates.
  'adapters/machine/sqlite/clock.ts': ['Date'],
  'coordination/protocol.ts': ['Date'],
  'coordination/client/schedule.ts': ['Date'],
  'coordination/client/timetable.ts': ['Date'],
  // Waits for a real file, also in worker threads, which do not load RxJS.
  'adapters/machine/sqlite/lock.ts': ['setTimeout'],
  // These files copy, compare and encode dates, and read no clock.
  'testing/laws/assertions.ts': ['Date'],
  'operators/machines/reducer/copyState.ts': ['Date'],
  'operators/codec/dates.ts': ['Date'],
  'adapters/net/security/renewal.ts': ['Date'],
  'operators/codec/leaves.ts': ['Date'],
}

/** Lists exceptions that no file needs any more. */
export const unusedExceptions = (): string[] =>
  Object.entries(EXCEPTIONS).flatMap(([path, names]) => {
    const { globals } = parse(path, existsSync(path) ? readFileSync(path, 'utf8') : '')
    return names.filter((name) => !globals.has(name)).map((name) => `${path}: ${name}`)
  })

/** Lists the TypeScript files of the project, with forward slashes. */
export function projectFiles(): string[] {
  return FOLDERS.filter((folder) => existsSync(folder)).flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts'))
      .map((file) => posix.join(folder, file.replaceAll('\\', '/'))),
  )
}

/** Returns a sentence for each rule that the file breaks. */
export function violations(path: string, text = readFileSync(path, 'utf8')): string[] {
  const source = parse(path, text)
  return [
    ...source.imports
      .filter((item) => !mayImport(source.path, item))
      .map((item) => describeImport(path, item)),
    ...forbiddenGlobals(path)
      .filter((name) => source.globals.has(name))
      .map((name) => `${path} uses ${name}`),
    ...source.features.map((form) => `${path} has ${form}`),
  ]
}

function describeImport(path: string, item: Import): string {
  return `${path} imports ${item.typeOnly ? 'types' : 'values'} from ${item.from}`
}

function forbiddenGlobals(path: string): readonly string[] {
  if (path.startsWith('replica/rules/')) return IMPURE
  switch (folderOf(path)) {
    case 'lib':
      return IMPURE
    case 'operators':
    case 'adapters':
    case 'coordination':
    case 'replica':
    case 'testing':
      return CLOCK_AND_CHANCE.filter((name) => !EXCEPTIONS[path]?.includes(name))
    default:
      return []
  }
}

function mayImport(path: string, { from, typeOnly }: Import): boolean {
  const target = from.startsWith('.') ? posix.join(posix.dirname(path), from) : undefined
  const folder = target === undefined ? undefined : folderOf(target)
  switch (folderOf(path)) {
    case 'lib':
      return folder === 'lib' && from.endsWith('.ts')
    case 'operators':
      if (path === 'operators/codec/msgpackr.ts' && from.startsWith('msgpackr'))
        return typeOnly || from === 'msgpackr/index-no-eval'
      if (target === undefined) return isRx(from)
      return folder === 'lib' || folder === 'operators'
    case 'adapters':
      if (isDrizzle(path))
        return target ? isDrizzle(target) : from.startsWith('drizzle-orm') || PUBLIC.test(from)
      if (WORKER_IMPORTS[path] === (target ?? from)) return true
      if (target === undefined) return isRx(from) || from.startsWith('node:')
      if (folder === 'adapters') return true
      // This entry joins the reducer with the codec of the transports.
      if (typeOnly || path === 'adapters/core.ts') return folder === 'lib' || folder === 'operators'
      return (isClient(path) ? CLIENT_VALUES : ADAPTER_VALUES).includes(target)
    case 'testing':
      if (target === undefined) return isRx(from)
      return ['lib', 'operators', 'testing'].includes(folder!) || isMemoryAdapter(target)
    case 'cli':
      if (target !== undefined) return ['cli', 'kv', 'admin'].includes(folder!)
      return !from.startsWith('rxraft') || PUBLIC.test(from)
    case 'kv':
      if (target !== undefined) return folder === 'kv' || folder === 'admin'
      return !from.startsWith('rxraft') || PUBLIC.test(from)
    case 'admin':
    case 'coordination':
    case 'replica':
    case 'examples':
      if (target !== undefined) return folder === folderOf(path)
      return !from.startsWith('rxraft') || PUBLIC.test(from)
    default:
      return target !== undefined || !from.startsWith('rxraft') || PUBLIC.test(from)
  }
}

const folderOf = (path: string): string => path.split('/')[0]!
const isRx = (from: string): boolean => from === 'rxjs' || from === 'rxjs/testing'
const isDrizzle = (path: string): boolean => path.startsWith('adapters/machine/drizzle')
const isClient = (path: string): boolean => /^adapters\/client[./]/.test(path)
const isMemoryAdapter = (path: string): boolean => /^adapters\/[a-z]+\/memory\.ts$/.test(path)

function parse(path: string, text: string): Source {
  const file = ts.createSourceFile(path, text, ts.ScriptTarget.ES2022, true)
  const imports: Import[] = []
  const features: string[] = []
  const used = new Set<string>()
  const declared = new Set<string>()
  const visit = (node: ts.Node): void => {
    imports.push(...importsOf(node))
    const form = forbiddenFeature(node)
    if (form !== undefined) features.push(form)
    if (ts.isIdentifier(node)) (isDeclared(node) ? declared : used).add(nameOf(node))
    ts.forEachChild(node, visit)
  }
  visit(file)
  const globals = new Set([...used].filter((name) => !declared.has(name)))
  return { path, imports, globals, features }
}

function importsOf(node: ts.Node): Import[] {
  if (ts.isImportDeclaration(node)) {
    const clause = node.importClause
    return [
      { from: textOf(node.moduleSpecifier), typeOnly: clause !== undefined && isTypes(clause) },
    ]
  }
  if (ts.isExportDeclaration(node) && node.moduleSpecifier !== undefined) {
    const names = node.exportClause
    const typeOnly =
      node.isTypeOnly ||
      (names !== undefined && ts.isNamedExports(names) && names.elements.every((e) => e.isTypeOnly))
    return [{ from: textOf(node.moduleSpecifier), typeOnly }]
  }
  if (ts.isImportTypeNode(node) && ts.isLiteralTypeNode(node.argument)) {
    return [{ from: textOf(node.argument.literal), typeOnly: true }]
  }
  if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword) {
    return [{ from: textOf(node.arguments[0]!), typeOnly: false }]
  }
  return []
}

function isTypes(clause: ts.ImportClause): boolean {
  if (clause.isTypeOnly) return true
  const names = clause.namedBindings
  if (clause.name !== undefined || names === undefined || !ts.isNamedImports(names)) return false
  return names.elements.every((element) => element.isTypeOnly)
}

const textOf = (node: ts.Node): string =>
  ts.isStringLiteralLike(node) ? node.text : node.getText()

function forbiddenFeature(node: ts.Node): string | undefined {
  if (ts.isEnumDeclaration(node)) return `enum ${node.name.text}`
  if (ts.isModuleDeclaration(node) && node.name.text !== 'global')
    return `namespace ${node.name.text}`
  if (ts.isExportAssignment(node)) return 'export default'
  const modifiers = ts.canHaveModifiers(node) ? (ts.getModifiers(node) ?? []) : []
  const isDefault = modifiers.some((modifier) => modifier.kind === ts.SyntaxKind.DefaultKeyword)
  return isDefault ? 'export default' : undefined
}

/** `Math.random` for the `random` in it, else the name itself. */
function nameOf(node: ts.Identifier): string {
  const { parent } = node
  const isMember = ts.isPropertyAccessExpression(parent) && parent.name === node
  return isMember ? `${parent.expression.getText()}.${node.text}` : node.text
}

/** Whether the identifier gives something its name, rather than asking for what has it. */
function isDeclared(node: ts.Identifier): boolean {
  const parent = node.parent as ts.Node & { name?: ts.Node }
  const asks = ts.isPropertyAccessExpression(parent) || ts.isShorthandPropertyAssignment(parent)
  return parent.name === node && !asks
}
