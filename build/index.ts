// Runs tsup with `tsup.config.ts`, and adds the dashboard. `--no-dts` leaves out the declarations.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { posix } from 'node:path'
import { build } from 'tsup'
import { LIBRARY } from './entries.ts'
import { licences } from './licences.ts'
import { pageFiles } from './page.ts'

const hasTypes = !process.argv.includes('--no-dts')

rmSync('dist', { recursive: true, force: true })
await build({ silent: true, ...(!hasTypes && { dts: false }) })

mkdirSync('dist/kv/ui')
for (const [path, bytes] of await pageFiles()) writeFileSync(`dist/${path}`, bytes)
writeFileSync('dist/LICENSES.txt', licences())

// These files lead `import` to the CommonJS copy. They come last: `prepare.js` takes them for a whole build.
for (const name of Object.keys(LIBRARY)) {
  const text = `export * from './${posix.basename(name)}.cjs'\n`
  writeFileSync(`dist/${name}.js`, text)
  if (hasTypes) writeFileSync(`dist/${name}.d.ts`, text)
}
