import { execFile } from 'node:child_process'
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { transformSync } from 'esbuild'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))

const execute = promisify(execFile)

/** Unpacks the built package beside the application, and returns the application's path. The dependencies are those of the clone. */
export async function install(folder: string): Promise<string> {
  const pack = ['pack', '--json', '--ignore-scripts', '--pack-destination', folder]
  const { stdout } = await execute('npm', pack, { cwd: ROOT, maxBuffer: 16 << 20 })
  const [{ filename }] = JSON.parse(stdout) as [{ filename: string }]
  const unpacked = join(folder, 'node_modules/rxraft')
  mkdirSync(unpacked, { recursive: true })
  await execute('tar', ['-xzf', join(folder, filename), '--strip-components=1'], { cwd: unpacked })

  const manifest = readFileSync(join(unpacked, 'package.json'), 'utf8')
  const { dependencies } = JSON.parse(manifest) as { dependencies: object }
  for (const name of [...Object.keys(dependencies), 'rxjs', 'libsql']) {
    const link = join(folder, 'node_modules', name)
    mkdirSync(dirname(link), { recursive: true })
    symlinkSync(join(ROOT, 'node_modules', name), link)
  }

  const source = readFileSync(new URL('application.ts', import.meta.url), 'utf8')
  const program = join(folder, 'application.mjs')
  writeFileSync(program, transformSync(source, { loader: 'ts' }).code)
  return program
}
