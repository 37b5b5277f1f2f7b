import { defineConfig, type Options } from 'tsup'
import { BROWSER, LIBRARY, PROGRAM, WORKERS } from './build/entries.ts'

const common = {
  target: 'node20',
  splitting: true,
  removeNodeProtocol: false,
  // What builds on the public API imports the published package, as an application does.
  external: [/^rxraft/],
} satisfies Options

const library = { ...common, entry: { ...LIBRARY, ...BROWSER, ...WORKERS } } satisfies Options

export default defineConfig([
  // Node.js runs this copy for `import` too, so a program has one copy of every class.
  {
    ...library,
    format: 'cjs',
    // Without this, tsup turns each `?.` into a closure, which is slow.
    treeshake: true,
    // `npm run typecheck` checks the types. tsup sets `baseUrl`, which TypeScript 6 deprecates.
    dts: { entry: LIBRARY, compilerOptions: { noCheck: true, ignoreDeprecations: '6.0' } },
  },
  // Bundlers take this copy, by the condition `module`.
  { ...library, format: 'esm', outDir: 'dist/esm' },
  {
    ...common,
    entry: PROGRAM,
    format: 'esm',
    // The program looks for the dashboard beside its own files.
    esbuildOptions: (options) => void (options.chunkNames = 'kv/[name]-[hash]'),
  },
])
