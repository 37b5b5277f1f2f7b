import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { npm } from '../npm.ts'

export type Runtime = 'Node.js' | 'Deno' | 'Bun'

/** docs/reference/runtimes.md names these versions. Each package brings its program in another, for this platform. */
export const PACKAGES = {
  Deno: { name: 'deno', version: '2.9.6', scope: '@deno', program: 'deno' },
  Bun: { name: 'bun', version: '1.5.0', scope: '@oven', program: 'bin/bun' },
} as const

/** Resolves with the path of a runtime's program. The first run on a machine downloads Deno and Bun. */
export async function programOf(runtime: Runtime): Promise<string> {
  if (runtime === 'Node.js') return process.execPath
  const { name, version, scope, program } = PACKAGES[runtime]
  const home = await installOnce(`${name}-${version}`, (folder) => {
    fs.writeFileSync(join(folder, 'package.json'), '{}')
    return npm(folder, 'install', '--ignore-scripts', `${name}@${version}`)
  })
  const [platform] = fs.readdirSync(join(home, 'node_modules', scope)).sort()
  const path = join(home, 'node_modules', scope, platform!, program)
  fs.chmodSync(path, 0o755)
  return path
}

/** Resolves with a folder that later runs find again. Renames it last, so that nobody finds half an installation. */
export async function installOnce(
  name: string,
  install: (folder: string) => Promise<unknown>,
): Promise<string> {
  const home = join(tmpdir(), `rxraft-${name}`)
  if (fs.existsSync(home)) return home
  const folder = fs.mkdtempSync(`${home}-`)
  try {
    await install(folder)
    fs.renameSync(folder, home)
  } catch (error) {
    fs.rmSync(folder, { recursive: true, force: true })
    if (!fs.existsSync(home)) throw error
  }
  return home
}

/**
 * Creates an application with the programs of this folder, and the build in its `node_modules`. In the project's
 * own folder, Deno and Bun would follow the `paths` of tsconfig.json to the sources.
 */
export function createApplication(folder: string): void {
  const { dependencies } = JSON.parse(fs.readFileSync('package.json', 'utf8')) as {
    dependencies: object
  }
  for (const part of ['package.json', 'dist'])
    fs.cpSync(part, join(folder, 'node_modules/rxraft', part), { recursive: true })
  for (const name of ['rxjs', ...Object.keys(dependencies)]) {
    const link = join(folder, 'node_modules', name)
    fs.mkdirSync(dirname(link), { recursive: true })
    fs.symlinkSync(resolve('node_modules', name), link, 'junction')
  }
  fs.cpSync(new URL('programs', import.meta.url), folder, { recursive: true })
  fs.writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
}
