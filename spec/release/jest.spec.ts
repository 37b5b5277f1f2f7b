import { copyFileSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import ts from 'typescript'
import { afterAll, expect, it } from 'vitest'
import { freeAddresses } from '../adapters/transport/testPeer.ts'
import { explain, useCompiler } from '../e2e/compiler.ts'
import { addDriver, emptyApplication, installPackage } from '../e2e/installed.ts'
import { execute, npm } from '../e2e/npm.ts'

const folder = mkdtempSync(join(tmpdir(), 'rxraft-jest-'))
afterAll(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }))

const compile = useCompiler()

const JEST_TYPES = `
import { it } from '../tools/node_modules/@jest/globals'
import { memory } from 'rxraft/storage/memory'
import { storageLaws } from 'rxraft/testing'
storageLaws(it, () => memory())
`

it('the laws, file storage and values of another realm work under jest', async () => {
  const app = emptyApplication(join(folder, 'packed'))
  await installPackage(app)
  copyFileSync(new URL('jest.cjs', import.meta.url), join(app, 'jest.cjs'))
  // Not in `devDependencies`: every installation from git would fetch its 300 packages.
  const tools = emptyApplication(join(folder, 'tools'))
  await npm(tools, 'install', 'jest@30.5.2')
  addDriver(app)
  const config = {
    testRegex: 'jest.cjs$',
    transform: {},
    testTimeout: 60_000,
    cacheDirectory: tools,
  }
  const args = [join(tools, 'node_modules/jest/bin/jest.js'), '--config', JSON.stringify(config)]
  const env = { ...process.env, PEERS: JSON.stringify(await freeAddresses(['a', 'b', 'c'])) }
  const { stdout } = await execute(process.execPath, [...args, '--json'], { cwd: app, env })
  expect((JSON.parse(stdout) as { numPassedTests: number }).numPassedTests).toBeGreaterThan(50)
  const typed = compile(join(app, 'laws.cts'), JEST_TYPES)
  expect(ts.getPreEmitDiagnostics(typed).map(explain)).toEqual([])
})
