import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import type * as entries from '../../../tools/build/entries.ts'

/** Writes the declarations of a checkout as a package, and returns the file of each entry point. */
export async function emitPackage(root: string, outDir: string): Promise<Map<string, string>> {
  const url = pathToFileURL(resolve(root, 'tools/build/entries.ts')).href
  const sources = Object.entries(((await import(url)) as typeof entries).LIBRARY)
  const declarationOf = (source: string) => `./${source.replace(/ts$/, 'd.ts')}`
  const project = {
    extends: resolve(root, 'tsconfig.json'),
    include: [],
    files: sources.map(([, source]) => resolve(root, source)),
    compilerOptions: {
      ...{ noEmit: false, noCheck: true, declaration: true, emitDeclarationOnly: true },
      ...{ rootDir: resolve(root), outDir, removeComments: true },
    },
  }
  const exports = sources.map(([entry, source]) => [
    entry === 'index' ? '.' : `./${entry}`,
    declarationOf(source),
  ])
  const manifest = {
    name: 'rxraft',
    type: 'module',
    exports: Object.fromEntries(exports) as object,
  }
  mkdirSync(outDir)
  writeFileSync(join(outDir, 'package.json'), JSON.stringify(manifest))
  writeFileSync(join(outDir, 'emit.json'), JSON.stringify(project))
  const compiler = 'node_modules/typescript7/bin/tsc'
  execFileSync(process.execPath, [compiler, '-p', join(outDir, 'emit.json')], { stdio: 'inherit' })
  return new Map(sources.map(([entry, source]) => [entry, join(outDir, declarationOf(source))]))
}
