import { build, type BuildOptions, type OutputFile } from 'esbuild'
import { BROWSER, LIBRARY, PROGRAM, WORKERS } from './entries.ts'
import { notePackages } from './licences.ts'

/** Contents of the files in `dist`, by path. */
export type Files = ReadonlyMap<string, string | Uint8Array>

const common = {
  bundle: true,
  format: 'esm',
  target: 'node20',
  outdir: 'dist',
  write: false,
  plugins: [notePackages],
  // The command line and the store's client import the published package, as an application does.
  external: ['rxjs', 'rxraft', 'rxraft/*'],
  // Ignore the paths of tsconfig.json: they lead from `rxraft` to the sources.
  tsconfigRaw: {},
} satisfies BuildOptions

/**
 * Builds the library as CommonJS, and an ES module for each entry point that re-exports it. So a program
 * that uses both `import` and `require` has one copy of every class.
 */
export async function libraryFiles(): Promise<Files> {
  const { outputFiles, metafile } = await build({
    ...common,
    entryPoints: { ...LIBRARY, ...WORKERS, 'client/browser': BROWSER['client/browser']! },
    platform: 'node',
    splitting: true,
    metafile: true,
  })
  const modules = outputFiles.map((file) => [pathOf(file, '.cjs'), commonJs(file.text)] as const)
  const faces = Object.keys(LIBRARY).map((name) => {
    const { exports } = metafile.outputs[`dist/${name}.js`]!
    const common = `./${name.split('/').at(-1)}.cjs`
    return [`${name}.js`, `export { ${exports.join(', ')} } from '${common}'\n`] as const
  })
  return new Map([...modules, ...faces])
}

/** Builds ES modules that do not use Node.js. */
export async function browserFiles(): Promise<Files> {
  const { outputFiles } = await build({
    ...common,
    entryPoints: BROWSER,
    platform: 'browser',
    minifyWhitespace: true,
    minifySyntax: true,
    lineLimit: 120,
  })
  return new Map(outputFiles.map((file) => [pathOf(file, '.js'), file.text]))
}

/** Builds the command line, with all packages that it needs except the library. */
export async function programFiles(): Promise<Files> {
  const { outputFiles } = await build({
    ...common,
    entryPoints: PROGRAM,
    platform: 'node',
    splitting: true,
    minifyWhitespace: true,
    minifySyntax: true,
    // Node.js prints the whole line of an uncaught error, so keep lines short.
    lineLimit: 120,
    chunkNames: 'kv/[name]-[hash]',
    // Bundled CommonJS packages call `require`, which an ES module lacks.
    banner: {
      js: "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);",
    },
  })
  return new Map(outputFiles.map((file) => [pathOf(file, '.js'), file.text]))
}

const pathOf = ({ path }: OutputFile, extension: string): string =>
  path
    .replaceAll('\\', '/')
    .replace(/^.*\/dist\//, '')
    .replace(/\.js$/, extension)

/**
 * Turns the imports and exports of a bundled ES module into CommonJS. Each stands on a line of its own.
 * Bundlers either do not split CommonJS, or they call each import through an object. tsup also makes a
 * closure of each `?.`, which is slow.
 */
function commonJs(module: string): string {
  const text = module
    // Editors read these comments in the declarations.
    .replace(/^ *\/\*\*[^]*?\*\/\n/gm, '')
    .replace(/^import \{([^}]*)\} from (".*");$/gm, (_, names: string, from: string) => {
      return `const {${names.replaceAll(' as ', ': ')}} = require(${from});`
    })
    .replace(/^import (?:\* as )?(\w+) from (".*");$/gm, 'const $1 = require($2);')
    .replace(/^import (".*");$/gm, 'require($1);')
    .replace(/^export \{([^}]*)\};$/gm, (_, names: string) => {
      return `module.exports = {${names.replace(/(\w+) as (\w+)/g, '$2: $1')}};`
    })
    .replace(/(require\("\.[^"]*)\.js"\)/g, '$1.cjs")')
    .replaceAll('import.meta.url', 'require("node:url").pathToFileURL(__filename).href')
  const left = /^(import|export)\b.*/m.exec(text)
  if (left !== null) throw new Error(`no CommonJS for: ${left[0]}`)
  return `'use strict';\n${text}`
}
