import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, expect, it } from 'vitest'
import { node, npm } from '../e2e/npm.ts'

const folder = mkdtempSync(join(tmpdir(), 'rxraft-install-'))
afterAll(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }))

it('a global installation from git builds the package', { timeout: 600_000 }, async () => {
  const place = ['--global', '--prefix', join(folder, 'global')]
  await npm(folder, 'install', ...place, `git+${pathToFileURL(resolve('.')).href}`)
  const installed = join((await npm(folder, 'root', ...place)).trim(), 'rxraft')
  expect(await node(installed, 'dist/kv/cli.js', '--help')).toContain('Usage: rxraft')
  const code = `import { raft } from 'rxraft'; console.log(typeof raft)`
  expect(await node(installed, '--input-type=module', '--eval', code)).toBe('function\n')
})
