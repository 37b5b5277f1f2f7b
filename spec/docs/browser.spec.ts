import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'esbuild'
import { chromium } from 'playwright-core'
import { expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { findChromium } from '../e2e/browser/chromium.ts'
import { forTest } from '../support/forTest.ts'
import { blocksOf } from './blocks.ts'
import { folderWith, remove, run, start } from './run.ts'

const executablePath = findChromium()

// CI must have a browser: without one, the test fails there.
const isSkipped = executablePath === undefined && process.env['CI'] === undefined

const saved = (name: string): string =>
  blocksOf('docs/reference/clients.md').find(({ marks }) => marks.includes(name))!.code

/** What a visitor could type into the console. */
const attemptsAs = (user: string) => `Promise.all([
  client.read({ type: 'notes', user: ${user} }).then(([first]) => first),
  client.apply({ type: 'add', user: ${user}, text: 'forged' }),
  ...[client.commits(1), client.watch('ann')].map((events) =>
    new Promise((next, error) => events.subscribe({ next, error }))),
].map((call) => call.catch(({ reason }) => reason)))`

const LOGOUT = `
server.prependListener('request', ({ url }) => url === '/logout' && users.clear())`

it("the guide's server and page take the user from the login", async () => {
  const [port] = await freePorts(1)
  const [server, page] = blocksOf('docs/guide/clients.md').map(({ code }) => code)
  const { stdout, stderr } = await run(`${server!.replace('3000', String(port))}
    users.set('secret', 'ann')
    ${page!
      .replace(/^import type .*/m, '')
      .replace(/^declare .*/m, "const getToken = () => 'secret'")
      .replace('subscribe(console.log)', 'subscribe({ error() {} })')
      .replace('/clients', `ws://127.0.0.1:${port}/clients`)}
    console.log(JSON.stringify(await client.read({ type: 'notes', user: 'bob' })))
    users.clear()
    await client.read({ type: 'notes' }).catch(({ reason }) => console.log(reason))
    client.close()
    await node.leave()`)
  expect(stdout, stderr).toContain('[{"user":"ann","text":"milk"}]')
  expect(stdout).toContain('log in first')
})

it.skipIf(isSkipped)(
  "the manual's page shows one user's notes, and gets neither another's nor any after a logout",
  async () => {
    const [port] = await freePorts(1)
    const folder = folderWith(saved('server.mjs').replaceAll('9502', String(port)) + LOGOUT)
    onTestFinished(() => remove(folder))
    writeFileSync(join(folder, 'page.js'), `${saved('page.js')}\nglobalThis.client = client`)
    const bundle = {
      entryPoints: ['page.js'],
      outfile: 'bundle.js',
      bundle: true,
      logLevel: 'error' as const,
    }
    await build({ ...bundle, absWorkingDir: folder, format: 'esm', preserveSymlinks: true })
    const server = forTest(start(folder))
    const linkOf = (user: string) =>
      server.until(() => new RegExp(`${user}: (\\S+)`).exec(server.stdout)?.[1], 'the link')
    const browser = await chromium.launch({ executablePath: executablePath! })
    onTestFinished(() => browser.close())
    async function visit(link: string, note?: string) {
      const page = await browser.newPage()
      await page.goto(link)
      if (note === undefined) return page
      await page.fill('input', note)
      await page.press('input', 'Enter')
      await expect.poll(() => page.locator('li').allTextContents()).toEqual([note])
      return page
    }

    await visit(await linkOf('ann'), '<b>a ring</b>')
    const bob = await visit(await linkOf('bob'), 'a pen')
    expect(await bob.evaluate(attemptsAs("'ann'"))).toEqual([
      { user: 'bob', text: 'a pen' },
      'added',
      expect.stringContaining('add a function `commits`'),
      expect.stringContaining('add a function `watch`'),
    ])
    await expect.poll(() => bob.locator('li').allTextContents()).toEqual(['a pen', 'forged'])
    const ann = await visit(await linkOf('ann'))
    await expect.poll(() => ann.locator('li').allTextContents()).toEqual(['<b>a ring</b>'])
    await bob.evaluate("fetch('/logout').then(() => {})")
    for (const user of ["'bob'", 'undefined']) {
      const [read, write] = await bob.evaluate<unknown[]>(attemptsAs(user))
      expect([read, write]).toEqual(['log in first', 'log in first'])
    }
    expect((await server.end('SIGTERM')).code).toBe(0)
    expect(server.stderr).not.toContain('could not finish')
  },
)
