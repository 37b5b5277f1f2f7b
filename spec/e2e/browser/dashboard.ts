import { chromium, type Browser, type BrowserContextOptions, type Page } from 'playwright-core'
import { afterAll, expect, onTestFinished } from 'vitest'
import { findChromium } from './chromium.ts'

const executablePath = findChromium()

/** CI must have a browser: without one, the tests fail there. */
export const lacksBrowser = executablePath === undefined && process.env['CI'] === undefined

/** Milliseconds that the page has to show something on a busy machine. */
const TIMEOUT = 45_000

/**
 * Returns a function that opens a page for the current test, which fails if the page throws or
 * breaks its content security policy. All tests of a file share one browser.
 */
export function useBrowser(): (url: string, options?: BrowserContextOptions) => Promise<Page> {
  let browser: Promise<Browser> | undefined
  afterAll(async () => (await browser)?.close(), TIMEOUT)
  return async (url, options) => {
    browser ??= chromium.launch({ executablePath: executablePath!, args: ['--disable-gpu'] })
    const viewport = { width: 1440, height: 900 }
    const page = await (await browser).newPage({ viewport, reducedMotion: 'reduce', ...options })
    const errors: string[] = []
    page.setDefaultTimeout(TIMEOUT)
    page.on('pageerror', (error) => errors.push(error.stack ?? error.message))
    page.on('console', (message) => {
      if (message.text().includes('Content Security Policy')) errors.push(message.text())
    })
    onTestFinished(async ({ task }) => {
      if (task.result?.state === 'fail') console.error(await page.locator('body').innerText())
      await page.close()
      expect(errors).toEqual([])
    }, TIMEOUT)
    await page.goto(url)
    return page
  }
}

/** Waits until the page shows the text. */
export const shows = async (page: Page, text: string | RegExp): Promise<void> =>
  page.getByText(text).filter({ visible: true }).first().waitFor()

/** Opens the row of a server, unless it is open. */
export async function openRow(page: Page, id: string): Promise<void> {
  const button = page.getByRole('button', { name: `Details of ${id}`, exact: true })
  if ((await button.getAttribute('aria-expanded')) !== 'true') await button.click()
}
