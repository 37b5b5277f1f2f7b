import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** Installs libraries beside the data of the benchmarks, so that the project need not depend on them. */
export function installLibraries(directory: string, libraries: readonly string[]): void {
  const marker = join(directory, libraries.join('+').replaceAll('/', '-'))
  if (existsSync(marker)) return
  mkdirSync(directory, { recursive: true })
  const flags = ['--prefix', directory, '--ignore-scripts', '--prefer-offline', '--no-audit']
  execFileSync('npm', ['install', ...flags, ...libraries], { stdio: 'pipe' })
  writeFileSync(marker, '')
}

export const installEtcdClient = (directory: string): void =>
  installLibraries(directory, ['etcd3@1.1.2'])
