// Writes the playground as static files: `build.ts [--open] [--manual URL] [DIRECTORY]`.
import { spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join, relative, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { build } from 'esbuild'
import { licences, notePackages } from '../build/licences.ts'

const { values, positionals } = parseArgs({
  options: { open: { type: 'boolean' }, manual: { type: 'string' } },
  allowPositionals: true,
})
// npm runs scripts in the root, and names the folder of the caller in INIT_CWD.
const outdir =
  positionals[0] === undefined
    ? join(import.meta.dirname, 'dist')
    : resolve(process.env['INIT_CWD'] ?? '.', positionals[0])

// Without a site, the manual is the Markdown in this folder.
const manual = values.manual ?? relative(outdir, 'docs/guide/testing.md').replaceAll('\\', '/')

await build({
  entryPoints: ['index.html', 'main.tsx', 'style.css'].map((file) => `tools/playground/ui/${file}`),
  outdir,
  define: { MANUAL: JSON.stringify(manual) },
  bundle: true,
  minify: true,
  // Browsers load no modules from files.
  format: 'iife',
  target: ['es2022', 'chrome123', 'firefox120', 'safari17.5'],
  loader: { '.html': 'copy', '.woff2': 'dataurl' },
  // The build of RxJS with classes is smaller.
  conditions: ['es2015'],
  charset: 'utf8',
  legalComments: 'none',
  plugins: [notePackages],
})
writeFileSync(join(outdir, 'LICENSES.txt'), licences())

const url = pathToFileURL(join(outdir, 'index.html')).href
console.log(`The playground is at ${url}`)
if (values.open) {
  const opener = { darwin: 'open', win32: 'explorer' }[process.platform as string] ?? 'xdg-open'
  spawn(opener, [url], { stdio: 'ignore', detached: true })
    .on('error', () => console.log('Open this address in a browser.'))
    .unref()
}
