// `npm run with-drivers -- COMMAND`: runs a command with all three SQLite drivers, and installs those that are missing.
import { spawnSync } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { DRIVER_NAMES } from '../../adapters/machine/sqlite/drivers.ts'

const NODE = 24
/** This version has its binaries in the package, so nothing is compiled. */
const PACKAGE = 'better-sqlite3@13.2.0'

function run([program, ...args]: readonly string[], env = process.env): void {
  const { status, error } = spawnSync(program!, args, { stdio: 'inherit', env })
  if (error !== undefined)
    console.error(`cannot run ${program}: put it on your PATH (${error.message})`)
  if (status !== 0) process.exit(status ?? 1)
}

function installOnce(name: string, command: readonly string[]): string {
  const folder = fileURLToPath(new URL(`../../data/drivers/${name}`, import.meta.url))
  const marker = join(folder, 'installed')
  if (!existsSync(marker)) run([...command, '--prefix', folder])
  writeFileSync(marker, '')
  return folder
}

const command = process.argv.slice(2)
if (command.length === 0) throw new Error('expected a command: npm run with-drivers -- COMMAND')

const packages = installOnce(PACKAGE, [
  'npm',
  'install',
  '--ignore-scripts',
  '--no-audit',
  '--loglevel=error',
  PACKAGE,
])
const env: NodeJS.ProcessEnv = {
  SQLITE_DRIVERS: DRIVER_NAMES.join(),
  ...process.env,
  NODE_PATH: join(packages, 'node_modules'),
}
if (parseInt(process.versions.node) < NODE) {
  console.log(`Using Node.js ${NODE} from conda-forge, which micromamba installs.`)
  const node = installOnce(`node-${NODE}`, [
    'micromamba',
    'create',
    '-qy',
    '--override-channels',
    '-c',
    'conda-forge',
    `nodejs=${NODE}`,
  ])
  env.PATH = join(node, 'bin') + delimiter + env.PATH
}
run(command, env)
