// npm runs this script before it packs the package, and after `npm install` in a clone.
// It builds `dist` unless that is newer than the sources.
import { execFileSync, execSync } from 'node:child_process'
import { existsSync, readdirSync, statSync } from 'node:fs'
import { copyDependencies, unlinkGlobal } from './unlinkGlobal.js'

const SOURCES = ['lib', 'operators', 'node', 'adapters', 'extensions', 'kv', 'cli', 'tools/build']
const SETTINGS = ['package.json', 'tsconfig.json', 'tsup.config.ts']

// Standard output belongs to `npm pack --json`: print to standard error.
const stdio = ['ignore', process.stderr, process.stderr]

const globalFolder = unlinkGlobal()
if (!isBuilt()) {
  if (!existsSync('node_modules/tsup')) {
    // npm may have unpacked half a package through the link. `ci` starts afresh.
    const install = globalFolder === undefined ? 'install' : 'ci'
    execSync(`npm ${install} --include=dev --ignore-scripts --no-global --no-dry-run`, { stdio })
  }
  execFileSync(process.execPath, ['--import', 'tsx', 'tools/build/index.ts'], { stdio })
}
if (globalFolder !== undefined) copyDependencies(globalFolder)

function isBuilt() {
  if (!existsSync('dist/index.d.ts')) return false
  const builtAt = changedAt('dist/index.d.ts')
  const sources = SOURCES.flatMap((folder) =>
    ['', ...readdirSync(folder, { recursive: true })].map((file) => `${folder}/${file}`),
  )
  return [...SETTINGS, ...sources].every((path) => changedAt(path) < builtAt)
}

function changedAt(path) {
  return statSync(path).mtimeMs
}
