import { cpSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { packed } from '../support/packed.ts'
import { npm } from './npm.ts'

/** Creates an application without dependencies. Returns its path. */
export function emptyApplication(path: string): string {
  mkdirSync(path)
  writeFileSync(join(path, 'package.json'), JSON.stringify({ type: 'module', private: true }))
  return path
}

/** Installs the packed package, and copies the programs of `application/` beside it. */
export async function installPackage(app: string): Promise<void> {
  await npm(app, 'install', (await packed()).path)
  cpSync('spec/e2e/application', app, { recursive: true })
}

export function addDriver(app: string): void {
  const driver = join(app, 'node_modules/libsql')
  mkdirSync(join(app, 'node_modules'), { recursive: true })
  if (!existsSync(driver)) symlinkSync(resolve('node_modules/libsql'), driver, 'junction')
}
