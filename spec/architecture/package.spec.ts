import { existsSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import ts from 'typescript'
import { describe, expect, it } from 'vitest'
import { BROWSER, LIBRARY, PROGRAM } from '../../tools/build/entries.ts'

interface Manifest {
  readonly types: string
  readonly exports: Readonly<Record<string, unknown>>
  readonly typesVersions: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>>
  readonly bin: Readonly<Record<string, string>>
  readonly dependencies: Readonly<Record<string, string>>
  readonly peerDependencies: Readonly<Record<string, string>>
}

const manifest = JSON.parse(readFileSync('package.json', 'utf8')) as Manifest

/** The public name of each entry point, and its name in the build. */
const entryPoints = Object.keys(manifest.exports)
  .filter((key) => key !== './package.json')
  .map((key) => ({ key, name: key.replace('.', 'rxraft'), entry: key.slice(2) || 'index' }))

const formatsOf = (entry: string, types = entry, imported = entry) => ({
  module: `./dist/esm/${entry}.js`,
  import: { types: `./dist/${types}.d.ts`, default: `./dist/${imported}.js` },
  require: { types: `./dist/${types}.d.cts`, default: `./dist/${entry}.cjs` },
})

describe('the package', () => {
  it('exports exactly the entry points that the build creates', () => {
    expect(entryPoints.map((item) => item.entry).sort()).toEqual(Object.keys(LIBRARY).sort())
  })

  it.each(entryPoints)('names the files of $name', ({ key, entry }) => {
    const browser = `${entry}/browser`
    const conditions = {
      ...(browser in BROWSER && { browser: formatsOf(browser, entry, `esm/${browser}`) }),
      ...formatsOf(entry),
    }
    // The first condition that matches wins, so their order counts.
    expect(JSON.stringify(manifest.exports[key])).toBe(JSON.stringify(conditions))
  })

  it.each(entryPoints)('builds $name from a file that exists', ({ entry }) => {
    expect(existsSync(LIBRARY[entry]!)).toBe(true)
  })

  it('has the binaries that the build creates', () => {
    // With `./`, `npm publish` warns that it has removed the binary.
    const made = Object.keys(PROGRAM).map((entry) => `dist/${entry}.js`)
    expect(Object.values(manifest.bin)).toEqual(made)
  })

  it('repeats the types for `moduleResolution: node10`, which does not read `exports`', () => {
    const [main, ...others] = entryPoints.map(({ entry }) => [entry, [`./dist/${entry}.d.ts`]])
    expect(manifest.types).toBe(main![1]![0])
    expect(manifest.typesVersions).toEqual({ '*': Object.fromEntries(others) as unknown })
  })

  it.each(entryPoints)('resolves $name to the same source in tsconfig.json', ({ name, entry }) => {
    const read = ts.readConfigFile('tsconfig.json', (file) => ts.sys.readFile(file))
    const { options } = ts.parseJsonConfigFileContent(read.config, ts.sys, resolve('.'))
    const found = ts.resolveModuleName(name, 'cli/index.ts', options, ts.sys).resolvedModule
    expect(ts.sys.resolvePath(found!.resolvedFileName)).toBe(ts.sys.resolvePath(LIBRARY[entry]!))
  })

  it('pins croner, which decides what a command refuses, msgpackr, which writes the stored bytes, and sorted-btree, whose nodes tables use, and lets users update the other libraries', () => {
    const pinned = Object.entries(manifest.dependencies).filter(([, range]) => /^\d/.test(range))
    expect(pinned.map(([name]) => name)).toEqual(['croner', 'msgpackr', 'sorted-btree'])
  })

  it('installs beside any NestJS, because npm refuses an optional peer of another version', () => {
    expect(manifest.peerDependencies).toMatchObject({ '@nestjs/common': '*', '@nestjs/core': '*' })
  })
})
