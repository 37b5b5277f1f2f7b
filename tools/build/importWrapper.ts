import { readFileSync, writeFileSync } from 'node:fs'
import { posix } from 'node:path'
import { exportsOf } from './typeOnlyExports.ts'

/**
 * Writes the module that leads `import` to the CommonJS copy of an entry point. Node.js scans each CommonJS file that a
 * module imports for its exports, which costs a start time and memory. So the module imports a file of one line.
 */
export function writeImportWrapper(entry: string): void {
  const base = posix.basename(entry)
  const names = exportsOf(readFileSync(`dist/esm/${entry}.js`, 'utf8')).map(({ name }) => name.text)
  writeFileSync(`dist/${entry}.all.cjs`, `exports.all = require('./${base}.cjs')\n`)
  writeFileSync(
    `dist/${entry}.js`,
    `import { all } from './${base}.all.cjs'\nexport const { ${names.join(', ')} } = all\n`,
  )
}
