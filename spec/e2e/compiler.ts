import { writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import ts from 'typescript'
import { afterAll } from 'vitest'

const DEFAULTS: ts.CompilerOptions = {
  module: ts.ModuleKind.Node16,
  target: ts.ScriptTarget.ES2022,
  lib: ['lib.es2022.d.ts'],
  strict: true,
  declaration: true,
  skipLibCheck: true,
  ignoreDeprecations: '6.0',
  types: ['node'],
  typeRoots: [resolve('node_modules/@types')],
}

/** Returns a function that writes a file of an application and compiles it. Its programs parse each package once. */
export function useCompiler() {
  const parsed = new Map<string, ts.SourceFile | undefined>()
  afterAll(() => parsed.clear())
  return (file: string, code: string, settings: ts.CompilerOptions = {}): ts.Program => {
    writeFileSync(file, code)
    const options = { ...DEFAULTS, ...settings }
    const host = ts.createCompilerHost(options)
    const { getSourceFile } = host
    host.jsDocParsingMode = ts.JSDocParsingMode.ParseForTypeErrors
    host.getSourceFile = (path, ...rest) => {
      if (!path.includes('/node_modules/')) return getSourceFile(path, ...rest)
      // The kind of module changes how a file is parsed.
      const key = `${options.module} ${path}`
      if (!parsed.has(key)) parsed.set(key, getSourceFile(path, ...rest))
      return parsed.get(key)
    }
    return ts.createProgram([file], options, host)
  }
}

export function explain({ file, start, messageText }: ts.Diagnostic): string {
  const line = file?.text.slice(start).split('\n')[0]
  return `${line}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`
}
