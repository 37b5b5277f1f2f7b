// npm runs this script before it packs the package, and after `npm install` in a clone.
// It builds `dist` unless that is newer than the sources.
import { execFileSync, execSync } from 'node:child_process'
import { existsSync, readdirSync, statSync } from 'node:fs'
import { unlinkGlobal } from './unlinkGlobal.js'

const SOURCES = ['build', 'lib', 'operators', 'adapters', 'coordination', 'kv', 'testing']

// Standard output belongs to `npm pack --json`: print to standard error.
const stdio = ['ignore', process.stderr, process.stderr]

if (!isBuilt()) {
  if (!existsSync('node_modules/rollup-plugin-dts')) {
    execSync('npm install --ignore-scripts --no-global --no-dry-run', { stdio })
  }
  execFileSync(process.execPath, ['--import', 'tsx', 'build/index.ts'], { stdio })
}
unlinkGlobal()

function isBuilt() {
  if (!existsSync('dist/index.js')) return false
  const builtAt = changedAt('dist/index.js')
  return SOURCES.every((folder) =>
    ['', ...readdirSync(folder, { recursive: true })].every(
      (file) => changedAt(`${folder}/${file}`) < builtAt,
    ),
  )
}

function changedAt(path) {
  return statSync(path).mtimeMs
}
