// Runs the shipped Dockerfile on projects as users have them, and starts what it has built.
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { transformSync } from 'esbuild'
import { expect, it, onTestFinished } from 'vitest'
import { Child } from '../../tools/rig/child.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { freePorts } from '../../tools/rig/ports.ts'
import { execute, npm } from '../e2e/npm.ts'
import { forTest } from '../support/forTest.ts'
import { packed } from '../support/packed.ts'
import { removeDirectory } from '../support/removeDirectory.ts'
import { buildImage, type Image } from './image.ts'

/** Older than the newest release that its range allows. */
const LOCKED_RXJS = '7.8.1'

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-image-'))
  onTestFinished(() => removeDirectory(folder))
  return folder
}

function write(folder: string, files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
}

/** The shipped application, with a build that needs a tool for development, and a script for its install. */
function project(manifest: object = {}): string {
  const app = join(temporaryFolder(), 'work', 'counter')
  write(app, {
    'package.json': JSON.stringify({
      name: '@shop/counter',
      version: '1.0.0',
      type: 'module',
      files: ['dist'],
      bin: { counter: 'dist/main.js' },
      scripts: {
        prepack: 'node build.cjs',
        postinstall: `node -e "fs.writeFileSync('installed', '')"`,
      },
      devDependencies: { 'is-number': '7.0.0' },
      ...manifest,
    }),
    'build.cjs': "require('is-number'); require('fs').cpSync('src', 'dist', { recursive: true })",
    'src/main.js': transformSync(readFileSync('kv/deploy/application.ts', 'utf8'), { loader: 'ts' })
      .code,
    'deploy/secrets/admin.token': 'private',
  })
  return app
}

/** Follows the README and the page on containers. */
async function install(app: string, tarball: string, ...rxjs: string[]): Promise<void> {
  cpSync((await packed()).path, join(app, tarball))
  await npm(app, 'install', '--ignore-scripts', tarball, ...rxjs)
  cpSync('kv/deploy', join(app, 'deploy'), { recursive: true })
  const dockerfile = readFileSync(join(app, 'deploy/Dockerfile'), 'utf8')
  write(app, { 'deploy/Dockerfile': dockerfile.replace(/CMD .*\n$/, 'CMD ["counter"]\n') })
}

const build = (context: string, deploy = 'deploy'): Promise<Image> =>
  buildImage(join(context, deploy, 'Dockerfile'), context, temporaryFolder())

/** Starts a cluster of one server with nothing but the image. Resolves with its URL once it is ready. */
async function start({ root, cwd, env, command: [program, ...args] }: Image): Promise<string> {
  rmSync(join(root, '../build'), { recursive: true })
  const [peer, http] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`)
  write(root, { secret: 'ab'.repeat(32) })
  const settings = {
    RXRAFT_LISTEN: peer,
    RXRAFT_DISCOVER: peer,
    RXRAFT_HTTP: http,
    RXRAFT_VOTERS: '1',
    RXRAFT_BOOTSTRAP: '2999-01-01T00:00Z',
    RXRAFT_SECRET_FILE: join(root, 'secret'),
  }
  const server = forTest(new Child(program!, args, { cwd, env: { ...env, ...settings } }))
  const isReady = async () => (await fetch(`http://${http}/readyz`).catch(() => undefined))?.ok
  await eventually(isReady, 'a ready server', { instead: () => server.output() })
  return `http://${http}`
}

const count = async (url: string) => (await fetch(`${url}/count`, { method: 'POST' })).text()

const inModules = ({ root }: Image, path: string): string => join(root, 'app/node_modules', path)

it.each([
  { tarball: 'vendor/rxraft.tgz', isCheckout: true },
  { tarball: '../../rxraft/rxraft.tgz', isCheckout: false },
])(
  'an application with $tarball runs with the versions of its lockfile',
  async ({ tarball, isCheckout }) => {
    const app = project()
    await install(app, `./${tarball}`, `rxjs@${LOCKED_RXJS}`)
    if (isCheckout) rmSync(join(app, 'node_modules'), { recursive: true })
    const image = await build(app)

    expect(readFileSync(inModules(image, 'rxjs/package.json'), 'utf8')).toContain(
      `"version": "${LOCKED_RXJS}"`,
    )
    expect(existsSync(inModules(image, 'is-number'))).toBe(false)
    expect(readdirSync(inModules(image, '@shop/counter')).sort()).toEqual([
      'dist',
      'installed',
      'package.json',
    ])
    expect(await count(await start(image))).toBe('1')
    // The page restores a backup with this program.
    await execute('rxraft', ['--version'], { env: image.env })
  },
)

it('a tarball outside the project needs its installed copy, and the advice of the error works', async () => {
  const app = project()
  await install(app, '../rxraft.tgz', 'rxjs@7')
  const advice = /rxraft comes from \.\.\/rxraft\.tgz, .* copy its tarball into the project/
  const installed = readFileSync(join(app, 'node_modules/.package-lock.json'), 'utf8')
  write(app, {
    'node_modules/.package-lock.json': installed.replaceAll('"sha512-', '"sha512-other'),
  })
  await expect(build(app)).rejects.toThrow(advice)
  rmSync(join(app, 'node_modules'), { recursive: true })
  await expect(build(app)).rejects.toThrow(advice)
  await install(app, './rxraft.tgz')
  expect(await count(await start(await build(app)))).toBe('1')
})

it('a project keeps a local dependency, and a peer that it also lists for development', async () => {
  const app = project({
    dependencies: { local: 'file:local' },
    peerDependencies: { ms: '*', 'is-number': '*' },
    peerDependenciesMeta: { 'is-number': { optional: true } },
    devDependencies: { ms: '2.1.3', 'is-number': '7.0.0' },
  })
  write(app, { 'local/package.json': '{ "name": "local", "version": "1.0.0" }' })
  await npm(app, 'install', '--ignore-scripts')
  cpSync('kv/deploy', join(app, 'deploy'), { recursive: true })
  const image = await build(app)
  const has = (name: string) => existsSync(inModules(image, `${name}/package.json`))
  expect(['local', 'ms', 'is-number'].filter(has)).toEqual(['local', 'ms'])
})

it('an installed package runs the key-value store', async () => {
  const folder = temporaryFolder()
  await execute('tar', ['-xzf', (await packed()).path, '-C', folder])
  await start(await build(join(folder, 'package'), 'kv/deploy'))
})
