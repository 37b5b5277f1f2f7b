import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import ts from 'typescript'
import type { Mutant } from './mutant.ts'

/** The compiler's codes for a name, property or case that does not exist, and for a wrong number of arguments. */
const UNKNOWN = new Set([2304, 2339, 2353, 2551, 2552, 2554, 2561, 2678, 18004])

const options: ts.CompilerOptions = {
  target: ts.ScriptTarget.ES2023,
  lib: ['lib.es2023.d.ts'],
  module: ts.ModuleKind.Preserve,
  allowImportingTsExtensions: true,
  noEmit: true,
  strict: true,
  types: [],
}
const host = ts.createCompilerHost(options)
const parsed = new Map<string, ts.SourceFile | undefined>()

/** Lists the names in a mutant's replacement that do not exist. After a rename, it would plant a crash instead. */
export function unknownNames({ file, find, replace }: Mutant): string[] {
  const original = readFileSync(file, 'utf8')
  const from = original.indexOf(find)
  const text = original.replace(find, () => replace)
  const getSourceFile: ts.CompilerHost['getSourceFile'] = (name, target) => {
    if (resolve(name) === resolve(file)) return ts.createSourceFile(name, text, target)
    if (!parsed.has(name)) parsed.set(name, host.getSourceFile(name, target))
    return parsed.get(name)
  }
  const program = ts.createProgram([file], options, { ...host, getSourceFile })
  return program
    .getSemanticDiagnostics(program.getSourceFile(file))
    .filter(({ start = 0 }) => start >= from && start < from + replace.length)
    .filter(({ code }) => UNKNOWN.has(code))
    .map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, ' '))
}
