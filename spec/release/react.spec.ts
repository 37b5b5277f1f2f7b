// Runs the files, commands and nginx lines of docs/guide/react.md, on free ports.
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import type { Page } from 'playwright-core'
import { connect } from 'rxraft/client'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { WebSocket } from 'ws'
import { Child } from '../../tools/rig/child.ts'
import { freePorts } from '../../tools/rig/ports.ts'
import { lacksBrowser, shows, useBrowser } from '../e2e/browser/dashboard.ts'
import { execute } from '../e2e/npm.ts'
import { forTest } from '../support/forTest.ts'
import { packed } from '../support/packed.ts'
import { removeDirectory } from '../support/removeDirectory.ts'
import { blockOf, nginxOfGuide } from './reactGuide.ts'

const ALL = [1, 2, 3]
const FILES = ['machine.ts', 'server.ts', 'page.tsx', 'notes.ts', 'index.html', 'vite.config.js']
const [SERVER, VITE] = blockOf('develop').split('\n')

const open = useBrowser()
const cwd = mkdtempSync(join(tmpdir(), 'rxraft-react-'))
const ports = await freePorts(7)
const hostOf = (n: number) => `127.0.0.1:${ports[n]}`
const relocated = (text: string) =>
  text.replace(/(300|770)([123])/g, (_, kind, n) => `${ports[+n + (kind === '770' ? 3 : 0)]}`)
const ENV: NodeJS.ProcessEnv = {
  ...process.env,
  NODE_ENV: undefined,
  NODE_EXTRA_CA_CERTS: process.env['REGISTRY_CA_CERTS'],
  npm_config_prefer_offline: 'true',
  npm_config_audit: 'false',
}
const shell = (script: string) => execute('bash', ['-ec', script], { cwd, env: ENV })
const read = (file: string) => readFileSync(join(cwd, file), 'utf8')

beforeAll(async () => {
  await shell(`npm init -y && npm install ${(await packed()).path} rxjs@7\n${blockOf('install')}`)
  await shell('npm install @angular/{common,compiler,core,platform-browser,platform-server}@21')
}, 600_000)
beforeEach(async () => {
  await removeDirectory(join(cwd, 'data'))
  for (const file of FILES) writeFileSync(join(cwd, file), relocated(blockOf(file)))
})
afterAll(() => removeDirectory(cwd))

async function start(command: string, host: string, env = ENV): Promise<Child> {
  const options = { cwd, env, detached: true }
  const child = forTest(new Child('bash', ['-c', `exec env ${command}`], options))
  await child.until(() => fetch(`http://${host}`).then(Boolean, () => false), command)
  return child
}

async function openInVite(): Promise<Page> {
  await start(`${VITE} --host 127.0.0.1 --port ${ports[0]}`, hostOf(0))
  return open(`http://${hostOf(0)}`)
}

async function logIn(page: Page, user: string): Promise<void> {
  await page.getByLabel('Name').fill(user)
  await page.getByRole('button', { name: 'Log in' }).click()
  await page.getByLabel('Note').waitFor()
  await page.getByRole('alert').waitFor({ state: 'detached' })
}

async function add(page: Page, text: string): Promise<void> {
  const button = page.getByRole('button', { name: 'Add', disabled: false })
  // React empties the form when the previous note is saved.
  await button.waitFor()
  await page.getByLabel('Note').fill(text)
  await button.click()
}

const lists = (page: Page, notes: string[]) =>
  expect.poll(() => page.locator('li').allTextContents(), { interval: 100 }).toEqual(notes)

function clientWith(cookie: string, n: number) {
  class WithCookie extends WebSocket {
    constructor(url: string, protocols?: string | string[]) {
      super(url, protocols, { headers: { cookie: `login=${cookie}` } })
    }
  }
  const servers = [`ws://${hostOf(n)}/clients`]
  const client = connect({ servers, cluster: 'notes', WebSocket: WithCookie })
  onTestFinished(() => client.close())
  return client
}

async function cookieOf(user: string): Promise<string> {
  const form = { method: 'POST', body: new URLSearchParams({ user }), redirect: 'manual' } as const
  const { headers } = await fetch(`http://${hostOf(1)}/api/login`, form)
  return /login=(.*?);/.exec(headers.get('set-cookie')!)![1]!
}

it('the files compile in strict TypeScript', async () => {
  const tsc = resolve('node_modules/typescript7/bin/tsc')
  const flags = '--strict --noEmit --skipLibCheck --allowImportingTsExtensions --jsx react-jsx'
  const { stdout } = await shell(`node ${tsc} ${flags} --types node *.ts *.tsx || echo failed`)
  expect(stdout).toBe('')
})

/** Prints the notes as Angular renders them for a cookie, and then the state of the client. */
const RENDER = `
  import '@angular/compiler'
  import { Component, inject, REQUEST } from '@angular/core'
  import { bootstrapApplication } from '@angular/platform-browser'
  import { provideServerRendering, renderApplication } from '@angular/platform-server'
  import { firstValueFrom } from 'rxjs'
  import { Notes } from './notes.ts'

  let service
  const App = Component({ selector: 'app-root', template: '<p>{{ notes() }}</p>' })(
    class { notes = (service = inject(Notes)).notes },
  )
  const useValue = new Request('http://127.0.0.1', { headers: { cookie: process.argv[2] } })
  const providers = [provideServerRendering(), { provide: REQUEST, useValue }]
  const bootstrap = (context) => bootstrapApplication(App, { providers }, context)
  const html = await renderApplication(bootstrap, { document: '<app-root></app-root>' })
  console.log(/<p>.*<.p>/.exec(html)[0], (await firstValueFrom(service.client.connection$)).state)
  service.client.close()`

it("Angular renders a user's notes on the server, and needs each of the three rules", async () => {
  await start(SERVER!, hostOf(1))
  const ann = await cookieOf('ann')
  await clientWith(ann, 1).apply({ type: 'add', text: 'milk' })
  writeFileSync(join(cwd, 'render.js'), RENDER)
  const service = read('notes.ts')
  async function render(cookie: string, without: string | RegExp = ''): Promise<string> {
    writeFileSync(join(cwd, 'notes.ts'), service.replace(without, ''))
    return (await shell(`node --import tsx render.js login=${cookie}`)).stdout
  }
  expect(await render(ann)).toContain('<p>milk</p> closed')
  expect(await render('nobody')).toContain('<p></p> closed')
  await expect(render(ann, /ws:\/\/[^/]+/)).rejects.toThrow('ConfigError')
  expect(await render(ann, 'pendingUntilEvent(),')).toContain('<p></p> closed')
  expect(await render(ann, 'this.client.close()')).toContain('<p>milk</p> connected')
})

it.skipIf(lacksBrowser)(
  'under Vite, the page shows a banner until its server is back',
  async () => {
    const server = await start(SERVER!, hostOf(1))
    const page = await openInVite()
    await shows(page, /^refused: .*log in first/)
    await logIn(page, 'ann')
    await add(page, 'before')
    await lists(page, ['before'])

    expect(await server.end('SIGINT')).toEqual({ code: 0, signal: null })
    await shows(page, /^offline: /)
    await start(SERVER!, hostOf(1))
    await page.getByRole('alert').waitFor({ state: 'detached' })
    await add(page, 'after')
    await lists(page, ['before', 'after'])
  },
)

it.skipIf(lacksBrowser)("with Vite's changeOrigin, the banner names the origin", async () => {
  const config = read('vite.config.js').replace('ws: true', '$&, changeOrigin: true')
  writeFileSync(join(cwd, 'vite.config.js'), config)
  await start(SERVER!, hostOf(1))
  await shows(await openInVite(), /^refused: .*pages of .* must not connect/)
})

it.skipIf(lacksBrowser)(
  'behind nginx, the built page outlasts each replica, and a logout holds on all of them',
  async () => {
    const alone = await start(SERVER!, hostOf(1))
    const eve = await cookieOf('eve')
    await alone.end('SIGINT')

    const [, prepare, command] = /(.*)for n in 1 2 3; do\s+(.*)&/s.exec(blockOf('deploy'))!
    const built = await shell(`${relocated(prepare!)}node -p 'JSON.stringify(process.env)'`)
    const env = JSON.parse(built.stdout.trim().split('\n').at(-1)!) as NodeJS.ProcessEnv
    async function startReplica(n: number): Promise<Child> {
      const child = await start(relocated(command!.replaceAll('$n', `${n}`)), hostOf(n), env)
      const client = clientWith(eve, n)
      await child.until(() => client.read({ type: 'notes' }).catch(() => false), 'the old login')
      client.close()
      return child
    }
    const replicas = await Promise.all(ALL.map(startReplica))
    await shell('openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=notes -keyout key -out cert')
    const { origin } = await nginxOfGuide(hostOf, { tls: { cert: read('cert'), key: read('key') } })

    const ann = await open(origin, { ignoreHTTPSErrors: true })
    const bob = await open(origin, { ignoreHTTPSErrors: true })
    await Promise.all([logIn(ann, 'ann'), logIn(bob, 'bob')])
    const notes = ALL.map((n) => `without ${n}`)
    for (const n of ALL) {
      expect(await replicas[n - 1]!.end('SIGTERM')).toEqual({ code: 0, signal: null })
      await add(ann, `without ${n}`)
      await lists(ann, notes.slice(0, n))
      await startReplica(n)
    }

    const storageState = await ann.context().storageState()
    expect(storageState.cookies).toMatchObject([{ httpOnly: true, secure: true }])
    const cookie = storageState.cookies[0]!.value
    // These keep their copy of the cookie, and their connection to one replica each.
    const copies = await Promise.all(ALL.map((n) => open(`http://${hostOf(n)}`, { storageState })))
    const clients = ALL.map((n) => clientWith(cookie, n))
    for (const page of copies) await lists(page, notes)
    for (const client of clients) expect(await client.read({ type: 'notes' })).toEqual(notes)

    await ann.getByRole('button', { name: 'Log out' }).click()
    for (const page of [ann, ...copies]) await page.getByLabel('Name').waitFor()
    for (const client of clients) {
      expect(await client.apply({ type: 'add', text: 'late' })).toBe('log in first')
      expect(await client.read({ type: 'notes' })).toBeNull()
      await expect(client.apply({ type: 'logIn', user: 'ann' })).rejects.toMatchObject({
        name: 'InvalidRequest',
      })
    }
    for (const n of ALL)
      await expect(clientWith(cookie, n).read({ type: 'notes' })).rejects.toThrow('log in first')

    await add(bob, 'still here')
    await lists(bob, ['still here'])
    await logIn(ann, 'ann')
    await lists(ann, notes)
  },
)
