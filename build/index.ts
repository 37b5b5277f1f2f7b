import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { declarationFiles } from './declarations.ts'
import { browserFiles, libraryFiles, programFiles } from './javascript.ts'
import { licences } from './licences.ts'
import { pageFiles } from './page.ts'

const parts = [libraryFiles(), browserFiles(), programFiles(), pageFiles(), declarationFiles()]
const files = (await Promise.all(parts)).flatMap((some) => [...some])
files.push(['LICENSES.txt', licences()])

rmSync('dist', { recursive: true, force: true })
for (const [path, text] of files) {
  const file = join('dist', path)
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, text)
}
