import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'esbuild'
import { chromium } from 'playwright-core'
import { expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { findChromium } from '../e2e/browser/chromium.ts'
import { forTest } from '../support/forTest.ts'
import { blocksOf } from './blocks.ts'
import { folderWith, remove, start } from './run.ts'

const executablePath = findChromium()

// CI must have a browser: without one, the test fails there.
const isSkipped = executablePath === undefined && process.env['CI'] === undefined

const saved = (name: string): string =>
  blocksOf('docs/guide/clients.md').find(({ marks }) => marks.includes(name))!.code

/** What a visitor could type into the console. */
const ATTEMPTS = `Promise.all([
  client.read({ type: 'notes', user: 'ann' }),
  client.apply({ type: 'add', user: 'ann', text: 'forged' }),
  ...[client.commits(1), client.watch('ann')].map((events) =>
    new Promise((next, error) => events.subscribe({ next, error }))),
].map((call) => call.catch(({ reason }) => reason)))`

it.skipIf(isSkipped)(
  "the guide's page shows one user's notes, and cannot get another's",
  async () => {
    const [port] = await freePorts(1)
    const folder = folderWith(saved('server.mjs').replaceAll('9502', String(port)))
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
      server.until(() => new RegExp(`http\\S+#${user}/\\S+`).exec(server.stdout)?.[0], 'the link')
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
    expect(await bob.evaluate(ATTEMPTS)).toEqual([
      'allow.query refuses it',
      'allow.command refuses it',
      expect.stringContaining('add a function `commits`'),
      expect.stringContaining('add a function `watch`'),
    ])
    const forged = await visit((await linkOf('bob')).replace('#bob', '#ann'))
    await expect.poll(() => forged.textContent('p')).toContain('allow.query refuses it')
    expect(await forged.locator('li').count()).toBe(0)
    const ann = await visit(await linkOf('ann'))
    await expect.poll(() => ann.locator('li').allTextContents()).toEqual(['<b>a ring</b>'])
    expect((await server.end('SIGTERM')).code).toBe(0)
    expect(server.stderr).not.toContain('could not finish')
  },
)
