import { copyFileSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import ts from 'typescript'
import { stripTypes } from '../../tools/rig/bundle.ts'
import { startNode } from '../../tools/rig/child.ts'
import { savedAs, type Block } from './blocks.ts'

export interface Run {
  /** Exit code, or `null` if the process did not end and was killed. */
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

/** Time limit of a block in ms. It also suffices on a busy machine. */
const TIMEOUT = 90_000

/**
 * Runs TypeScript in a new process and an empty folder, where `rxraft` resolves to the build of this
 * project. A thrown error, an unhandled rejection or an open handle makes it fail.
 */
export async function run(code: string, timeout = TIMEOUT): Promise<Run> {
  const folder = folderWith(code)
  try {
    const child = start(folder)
    const exit = await child.endWithin(timeout)
    const hint =
      exit.code === null ? `\nstill running after ${timeout} ms: it should end by itself` : ''
    return { code: exit.code, stdout: child.stdout, stderr: child.stderr + hint }
  } finally {
    remove(folder)
  }
}

/**
 * Creates a folder that contains only this code, and where `rxraft` resolves to the build of this
 * project.
 */
export function folderWith(code: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-docs-'))
  symlinkSync(resolve('node_modules'), join(folder, 'node_modules'), 'junction')
  // A package can import itself by its name.
  copyFileSync('package.json', join(folder, 'package.json'))
  symlinkSync(resolve('dist'), join(folder, 'dist'), 'junction')
  writeFileSync(join(folder, 'block.js'), stripTypes(code))
  return folder
}

export const remove = (folder: string): void =>
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 })

/** Runs the code of a folder in a new process. */
export const start = (folder: string, ...args: string[]) =>
  startNode(['block.js', ...args], { cwd: folder, stdio: ['ignore', 'pipe', 'pipe'] })

/**
 * Type-checks the blocks as if they were files in the root of the project. `context` is TypeScript that
 * declares globals for them.
 */
export function typeErrors(blocks: readonly Block[], context = ''): string[] {
  const read = ts.readConfigFile('tsconfig.json', (file) => ts.sys.readFile(file))
  const { options } = ts.parseJsonConfigFileContent(read.config, ts.sys, resolve('.'))
  const virtual = new Map<string, string>()
  for (const block of blocks) {
    const before = block.marks.includes('append') ? virtual.get(pathOf(block)) : ''
    virtual.set(pathOf(block), `${before}${block.code}\nexport {}\n`)
  }
  const paths = [...virtual.keys()]
  virtual.set(resolve('context.ts').replaceAll('\\', '/'), context + '\nexport {}\n')
  const host = ts.createCompilerHost(options)
  const { fileExists, readFile, getSourceFile } = host
  host.jsDocParsingMode = ts.JSDocParsingMode.ParseForTypeErrors
  host.fileExists = (path) => virtual.has(path) || fileExists(path)
  host.readFile = (path) => virtual.get(path) ?? readFile(path)
  host.getSourceFile = (path, target, ...rest) => {
    const text = virtual.get(path)
    if (text === undefined) return getSourceFile.call(host, path, target, ...rest)
    return ts.createSourceFile(path, text, target)
  }
  const program = ts.createProgram([...virtual.keys()], options, host)
  return paths.flatMap((path) => {
    const file = program.getSourceFile(path)
    const diagnostics = [
      ...program.getSyntacticDiagnostics(file),
      ...program.getSemanticDiagnostics(file),
    ]
    return diagnostics.filter(({ code }) => !UNUSED.has(code)).map(describe)
  })
}

/** Examples may declare names that they do not use. */
const UNUSED = new Set([6133, 6192, 6196])

/** Names a block as its reader does, or else after its page and line, for the messages of the compiler. */
function pathOf(block: Block): string {
  const name = savedAs(block) ?? `${block.file.replaceAll('/', '-')}-${block.line}.ts`
  return resolve(name).replaceAll('\\', '/')
}

function describe({ file, start = 0, messageText }: ts.Diagnostic): string {
  const line = (file?.getLineAndCharacterOfPosition(start).line ?? 0) + 1
  const message = ts.flattenDiagnosticMessageText(messageText, ' ')
  return `${file?.fileName.split('/').pop()}, line ${line} of the block: ${message}`
}
