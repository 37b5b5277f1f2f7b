import { build, type Plugin } from 'esbuild'
import { WORKERS } from './entries.ts'
import { errorNames } from './errorNames.ts'

/** Puts the program of SQLite's worker thread into the library as text, because bundlers leave its file behind. */
export const inlineWorker: Plugin = {
  name: 'inline-worker',
  setup: (library) =>
    library.onLoad({ filter: /workerSource\.ts$/ }, async () => ({
      contents: `export const workerSource = () => ${JSON.stringify(await workerProgram())}`,
    })),
}

async function workerProgram(): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [WORKERS['machine/sqlite/worker']!],
    bundle: true,
    write: false,
    minify: true,
    // Node.js prints the whole line of an uncaught error, so keep lines short.
    lineLimit: 120,
    platform: 'node',
    target: 'node20',
    format: 'iife',
    plugins: [errorNames],
    // Node.js would take the CommonJS copy of RxJS, of which nothing unused can be left out.
    alias: { rxjs: './node_modules/rxjs/dist/esm/index.js' },
    // A text has no location, so it looks for the driver beside the application's module.
    define: { 'import.meta.url': 'rxraftWorkerData.url' },
    banner: {
      js: `'use strict'; const rxraftWorkerData = require('node:worker_threads').workerData;`,
    },
  })
  return outputFiles[0]!.text
}
