import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { startNode } from '../rig/child.ts'
import type { Mutant } from './mutant.ts'

/** The compiler's codes for a name, property or case that does not exist, and for a wrong number of arguments. */
const UNKNOWN = new Set([2304, 2339, 2353, 2551, 2552, 2554, 2561, 2678, 18004])

const DIAGNOSTIC = /\.(\d+)\.ts\((\d+),(\d+)\): error TS(\d+): (.*)/g

/** Finds the mutants whose replacement has a name that does not exist. After a rename, they would plant a crash instead. */
export async function unknownNames(mutants: readonly Mutant[]): Promise<Map<Mutant, string>> {
  const copies = mutants.map(({ file, find, replace }, i) => {
    const original = readFileSync(file, 'utf8')
    const text = original.replace(find, () => replace)
    return { path: file.replace(/ts$/, `${i}.ts`), text, from: original.indexOf(find) }
  })
  const found = new Map<Mutant, string>()
  for (const [, i, line, column, code, message] of (await compile(copies)).matchAll(DIAGNOSTIC)) {
    const [mutant, { text, from }] = [mutants[Number(i)]!, copies[Number(i)]!]
    const above = text.split('\n', Number(line) - 1)
    const at = above.reduce((sum, { length }) => sum + length + 1, Number(column) - 1)
    const isInReplacement = at >= from && at < from + mutant.replace.length
    if (isInReplacement && UNKNOWN.has(Number(code))) found.set(mutant, message!)
  }
  return found
}

/** One run of the compiler checks all copies, each as if it lay beside its original. Resolves with its output. */
async function compile(copies: readonly { path: string; text: string }[]): Promise<string> {
  mkdirSync('data', { recursive: true })
  const cwd = mkdtempSync('data/mutated-')
  try {
    for (const { path, text } of copies) {
      mkdirSync(dirname(join(cwd, path)), { recursive: true })
      writeFileSync(join(cwd, path), text)
    }
    const project = {
      extends: '../../tsconfig.json',
      include: [],
      files: copies.map(({ path }) => path),
      compilerOptions: { rootDirs: ['.', '../..'] },
    }
    writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify(project))
    const compiler = startNode([resolve('node_modules/typescript7/bin/tsc'), '--singleThreaded'], {
      cwd,
    })
    const { code } = await compiler.exited
    if (code !== 0 && !compiler.stdout.match(DIAGNOSTIC))
      throw new Error(`the compiler could not check the mutants:\n${compiler.output()}`)
    return compiler.stdout
  } finally {
    rmSync(cwd, { recursive: true, force: true })
  }
}
