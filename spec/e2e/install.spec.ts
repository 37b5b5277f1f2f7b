import { execFile, spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import ts from 'typescript'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../bench/harness/ports.ts'
import { eventually } from '../support/eventually.ts'

const folder = mkdtempSync(join(tmpdir(), 'rxraft-install-'))
afterAll(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }))

const execute = promisify(execFile)

/** Runs npm as a user does. Prefers packages in the cache. */
async function npm(cwd: string, ...args: readonly string[]): Promise<string> {
  const options = { cwd, shell: process.platform === 'win32', maxBuffer: 16 << 20 }
  const { stdout } = await execute('npm', [...args, '--prefer-offline', '--no-audit'], options)
  return stdout
}

/** Creates an empty application. */
function application(name: string): string {
  const path = join(folder, name)
  mkdirSync(path)
  writeFileSync(join(path, 'package.json'), JSON.stringify({ type: 'module', private: true }))
  return path
}

const node = async (cwd: string, ...args: readonly string[]): Promise<string> =>
  (await execute(process.execPath, args, { cwd })).stdout

const CLI = 'node_modules/rxraft/dist/kv/cli.js'

describe('the packed package', () => {
  const app = application('packed')
  let unpackedSize = 0

  beforeAll(async () => {
    // Without scripts: a new build would remove `dist` for a moment, while other specs use it.
    const pack = ['pack', '--json', '--ignore-scripts', '--pack-destination', folder]
    const packed = await npm(resolve('.'), ...pack)
    const [made] = JSON.parse(packed) as [{ filename: string; unpackedSize: number }]
    unpackedSize = made.unpackedSize
    await npm(app, 'install', join(folder, made.filename))
  }, 120_000)

  it('the package has the licences of the code and fonts that it bundles', () => {
    const text = readFileSync(join(app, 'node_modules/rxraft/dist/LICENSES.txt'), 'utf8')
    for (const name of ['rxjs', 'preact', 'kv/ui/fonts']) expect(text).toContain(`# ${name}\n`)
  })

  it('the package takes at most 4 MB', () => {
    expect(unpackedSize).toBeGreaterThan(500_000)
    expect(unpackedSize).toBeLessThan(4_000_000)
  })

  it('the package works with import, with require and with both', async () => {
    writeFileSync(join(app, 'both.js'), BOTH)
    expect(await node(app, 'both.js')).toBe('import 6\nrequire 6\nNotLeader true\n')
  })

  it('SQLite asks for a driver, and with one runs in a worker thread by import and by require', async () => {
    for (const [name, text] of Object.entries(SQLITE)) writeFileSync(join(app, name), text)
    await expect(node(app, 'sum.cjs')).rejects.toThrow('install better-sqlite3 or libsql')
    symlinkSync(resolve('node_modules/libsql'), join(app, 'node_modules/libsql'), 'junction')
    expect(await node(app, 'sqlite.js')).toBe('{ sum: 3, isMainThread: false }\n'.repeat(2))
  })

  it('the program of the package needs nothing else', { timeout: 60_000 }, async () => {
    const [peer, http] = await freePorts(2)
    const [listen, web] = [`127.0.0.1:${peer}`, `127.0.0.1:${http}`]
    const place = ['--listen', listen, '--http', web, '--member', `a=${listen},http://${web}`]
    const args = [CLI, 'serve', '--id', 'a', '--data', 'data', ...place]
    const server = spawn(process.execPath, args, { cwd: app, stdio: 'ignore' })
    onTestFinished(() => void server.kill('SIGKILL'))
    const ask = (...words: string[]) => node(app, CLI, ...words, '--servers', `http://${web}`)
    await eventually(() => ask('put', 'greeting', 'hello').catch(() => undefined), 'a write')
    expect(await ask('get', 'greeting')).toBe('hello')
  })

  it.each([
    ['node10', ts.ModuleKind.CommonJS, ts.ModuleResolutionKind.Node10],
    ['node16', ts.ModuleKind.Node16, ts.ModuleResolutionKind.Node16],
  ])(
    'the package has types for `moduleResolution: %s`',
    { timeout: 60_000 },
    (_, module, moduleResolution) => {
      const file = join(app, 'types.ts')
      writeFileSync(file, TYPES)
      const program = ts.createProgram([file], {
        module,
        moduleResolution,
        target: ts.ScriptTarget.ES2022,
        strict: true,
        noEmit: true,
        skipLibCheck: true,
        ignoreDeprecations: '6.0',
        types: ['node'],
        typeRoots: [resolve('node_modules/@types')],
      })
      const problems = [...program.getOptionsDiagnostics(), ...program.getSemanticDiagnostics()]
      expect(
        problems.map((diagnostic) => ts.flattenDiagnosticMessageText(diagnostic.messageText, ' ')),
      ).toEqual([])
    },
  )
})

it('a global installation from git builds the package', { timeout: 180_000 }, async () => {
  const place = ['--global', '--prefix', join(folder, 'global')]
  await npm(folder, 'install', ...place, `git+${pathToFileURL(resolve('.')).href}`)
  const installed = join((await npm(folder, 'root', ...place)).trim(), 'rxraft')
  expect(await node(installed, 'dist/kv/cli.js', '--help')).toContain('Usage: rxraft')
  const code = `import { raft } from 'rxraft'; console.log(typeof raft)`
  expect(await node(installed, '--input-type=module', '--eval', code)).toBe('function\n')
})

/** Mixes both module systems: operators and error classes must work across them. */
const BOTH = `
import { createRequire } from 'node:module'
import { NotLeader, raft } from 'rxraft'
import { propose } from 'rxraft/operators'
import { lastValueFrom, of } from 'rxjs'
const require = createRequire(import.meta.url)
for (const [kind, operator] of [['import', propose], ['require', require('rxraft/operators').propose]]) {
  const node = raft({ id: 'a', machine: { initial: 0, apply: (n, by) => [n + by, n + by] } })
  const running = node.connect()
  console.log(kind, await lastValueFrom(of(1, 2, 3).pipe(operator(node))))
  running.unsubscribe()
}
const error = new (require('rxraft').NotLeader)('b')
console.log(error.name, error instanceof NotLeader)
for (const path of Object.keys(require('rxraft/package.json').exports)) {
  const exported = require(path.replace('.', 'rxraft'))
  for (const [name, it] of Object.entries(exported)) {
    if (it.prototype instanceof Error && exported[it.name] !== it) console.log(name, 'is called', it.name)
  }
}
`

const SUM = `{
  driver: 'libsql',
  apply: (db, n) => ({ ...db.get('select 1 + ? as sum', n), isMainThread: process.getBuiltinModule('worker_threads').isMainThread }),
}`

const SQLITE = {
  'sum.js': `import { sqlite } from 'rxraft/machine/sqlite'; export default sqlite('import.db', ${SUM})`,
  'sum.cjs': `exports.machine = require('rxraft/machine/sqlite').sqlite('require.db', ${SUM})`,
  'sqlite.js': `
import { createRequire } from 'node:module'
import { raft } from 'rxraft'
import { sqlite } from 'rxraft/machine/sqlite'
const required = createRequire(import.meta.url)('rxraft/machine/sqlite').sqlite
for (const [create, module] of [[sqlite, 'sum.js'], [required, 'sum.cjs']]) {
  const node = raft({ id: 'a', machine: create(new URL(module, import.meta.url)), log: false })
  const running = node.connect()
  console.log(await node.apply(2))
  running.unsubscribe()
}`,
}

const TYPES = `
import { raft, type RaftNode } from 'rxraft'
import { propose } from 'rxraft/operators'
import { file } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'
import { connect } from 'rxraft/client'
import { serveClients } from 'rxraft/client/server'
import { simulate } from 'rxraft/testing'
export const node: RaftNode<number, string> = raft({
  id: 'a',
  machine: { initial: 0, apply: (n: number, by: number) => [n + by, 'counted'] as const },
})
// @ts-expect-error: the commands are numbers
node.propose('one')
export const all = [propose(node), file, tcp, connect, serveClients, simulate]
`
