// Installs the package as a user does, with each version of Node.js and the npm that comes with it.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, describe, expect, it } from 'vitest'
import { execute, node, npm } from '../e2e/npm.ts'
import { packed } from '../support/packed.ts'

const folder = mkdtempSync(join(tmpdir(), 'rxraft-install-'))
afterAll(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }))

const GIT_URL = `git+${pathToFileURL(resolve('.')).href}`

it('a global installation from git builds the package', async () => {
  const place = ['--global', '--prefix', join(folder, 'global')]
  await npm(folder, 'install', ...place, GIT_URL)
  const installed = join((await npm(folder, 'root', ...place)).trim(), 'rxraft')
  expect(await node(installed, 'dist/kv/cli.js', '--help')).toContain('Usage: rxraft')
  const code = `import { raft } from 'rxraft'; console.log(typeof raft)`
  expect(await node(installed, '--input-type=module', '--eval', code)).toBe('function\n')
})

const COUNTER = `import { replica } from 'rxraft/replica'
const machine = { initial: 0, apply: (count, by) => [count + by, count + by] }
const node = await replica({ machine, directory: 'data' })
console.log(parseInt(process.versions.node), await node.apply(2))
await node.leave()`

describe.runIf(process.platform === 'linux').each([20, 24, 26])('Node.js %d', (major) => {
  const prefix = join(folder, `node-${major}`)
  const env = {
    ...process.env,
    NODE_EXTRA_CA_CERTS: process.env['REGISTRY_CA_CERTS'],
    PATH: join(prefix, 'bin') + delimiter + process.env['PATH'],
  }
  let installing: Promise<unknown> | undefined
  const install = () => {
    const channel = ['--override-channels', '-c', 'conda-forge']
    const args = ['create', '-qy', '--prefix', prefix, ...channel, `nodejs=${major}`]
    return (installing ??= execute('micromamba', args))
  }

  it.each(['the tarball', 'a git URL'])('installs %s, and keeps a count', async (source) => {
    await install()
    const cwd = mkdtempSync(join(folder, 'application-'))
    const run = async (program: string, ...args: string[]) =>
      (await execute(program, args, { cwd, env, maxBuffer: 16 << 20 })).stdout
    writeFileSync(join(cwd, 'package.json'), '{}')
    writeFileSync(join(cwd, 'counter.mjs'), COUNTER)
    const from = source === 'a git URL' ? GIT_URL : (await packed()).path
    await run('npm', 'install', '--prefer-offline', '--no-audit', from, 'rxjs@7')
    expect(await run('node', 'counter.mjs')).toBe(`${major} 2\n`)
    expect(await run('node', 'counter.mjs')).toBe(`${major} 4\n`)
    expect(await run('npx', '--no', 'rxraft', 'help')).toContain('Usage: rxraft')
  })
})
