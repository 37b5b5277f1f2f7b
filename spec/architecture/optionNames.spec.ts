import ts from 'typescript'
import { expect, it } from 'vitest'
import { LIBRARY } from '../../tools/build/entries.ts'
import { OPTION_NAMES } from '../../lib/options/names.ts'

const { config } = ts.readConfigFile('tsconfig.json', ts.sys.readFile) as { config: unknown }
const sources = Object.values(LIBRARY).filter((path) =>
  /^(lib|operators|node|adapters|extensions\/testing)/.test(path),
)
const program = ts.createProgram(
  sources,
  ts.parseJsonConfigFileContent(config, ts.sys, '.').options,
)
const checker = program.getTypeChecker()
const exported = sources.flatMap((path) =>
  checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(path)!)!),
)

const OWNERS: Readonly<Record<string, string>> = {
  node: 'RaftNode',
  'node.read': 'AwaitableCalls',
  client: 'TypedClient',
}

/** Returns the function or method that a call names. */
function symbolOf(call: string): ts.Symbol {
  const [name = '', method] = call.split('.')
  const owner = OWNERS[call] ?? OWNERS[name] ?? name
  const symbol = exported.find((it) => it.name === owner)!
  return method ? checker.getDeclaredTypeOfSymbol(symbol).getProperty(method)! : symbol
}

const declaredOptions = (call: string): string[] =>
  checker
    .getTypeOfSymbol(symbolOf(call))
    .getCallSignatures()
    .flatMap(({ parameters }) => parameters)
    .filter(({ name }) => /^(options|plan|simulation|__\d)$/.test(name))
    .map((parameter) => checker.getTypeOfSymbol(parameter).getNonNullableType())
    .flatMap((type) => (type.isUnion() ? type.types : [type]))
    .filter((type) => type.getSymbol()?.name !== 'URL')
    .flatMap((type) => type.getProperties().map(({ name }) => name))

it.each(Object.entries(OPTION_NAMES))('%s knows exactly the options of its type', (call, names) => {
  expect(new Set(names.split(/\s+/))).toEqual(new Set(declaredOptions(call)))
})
