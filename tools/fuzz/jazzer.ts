import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'

const VERSION = '4.0.0'

/** Installs Jazzer.js into the directory if it is missing. Returns the command that runs it. */
export function jazzerIn(directory: string): [string, ...string[]] {
  const prefix = join(directory, `jazzer-${VERSION}`)
  const program = join(prefix, 'node_modules/@jazzer.js/core/dist/cli.js')
  if (!existsSync(program))
    install('npm', [
      'install',
      '--ignore-scripts',
      '--prefix',
      prefix,
      `@jazzer.js/core@${VERSION}`,
    ])
  const node = [process.execPath, program] as const
  return hasOldGlibc() ? [...newerGlibcIn(join(directory, 'glibc')), ...node] : [...node]
}

/** The addon of Jazzer.js needs glibc 2.38. Debian 12 has 2.36. */
function hasOldGlibc(): boolean {
  const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } }
  return Number(header.glibcVersionRuntime?.split('.')[1]) < 38
}

/** Returns the command of a loader that runs a program with conda-forge's glibc. The system stays as it is. */
function newerGlibcIn(prefix: string): [string, ...string[]] {
  const [platform, cpu, name] =
    process.arch === 'arm64'
      ? ['aarch64', 'aarch64', 'ld-linux-aarch64.so.1']
      : ['64', 'x86_64', 'ld-linux-x86-64.so.2']
  const libraries = join(prefix, `${cpu}-conda-linux-gnu/sysroot/lib64`)
  if (!existsSync(join(libraries, name))) {
    console.log('Jazzer.js needs glibc 2.38 or later: micromamba fetches one from conda-forge.')
    const channel = ['--override-channels', '-c', 'conda-forge']
    const packages = [`sysroot_linux-${platform}=2.39`, 'libstdcxx']
    install('micromamba', ['create', '-q', '-y', '-p', prefix, ...channel, ...packages])
  }
  return [join(libraries, name), '--library-path', `${libraries}:${join(prefix, 'lib')}`]
}

function install(program: string, args: readonly string[]): void {
  const { status, error } = spawnSync(program, args, { stdio: 'inherit' })
  if (error !== undefined) throw new Error(`cannot run ${program}: install it`, { cause: error })
  if (status !== 0) throw new Error(`${program} ${args.join(' ')} failed`)
}
