import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { Child } from '../../../tools/rig/child.ts'

const NAMES = ['chromium', 'chromium-browser', 'google-chrome', 'chrome.exe']

const ELSEWHERE = [
  '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome',
  'C:\\Program Files\\Google\\Chrome\\Application\\chrome.exe',
]

/** Path of a browser, from `CHROMIUM` or the usual places. `undefined` if there is none. */
export function findChromium(): string | undefined {
  const { CHROMIUM, PATH = '' } = process.env
  const found = PATH.split(delimiter).flatMap((folder) => NAMES.map((name) => join(folder, name)))
  return [CHROMIUM, ...found, ...ELSEWHERE].find((path) => path !== undefined && existsSync(path))
}

/** Opens a page without a window. The returned function stops the browser. */
export function browse(chromium: string, url: string): () => Promise<void> {
  const profile = mkdtempSync(join(tmpdir(), 'rxraft-chromium-'))
  const options = ['--headless', '--disable-gpu', '--disable-dev-shm-usage', '--no-first-run']
  // Containers and hosted machines do not support the sandbox of the browser.
  const isContained = process.getuid?.() === 0 || process.env['CI'] !== undefined
  const sandbox = isContained ? ['--no-sandbox'] : []
  const args = [...options, ...sandbox, `--user-data-dir=${profile}`, url]
  const child = new Child(chromium, args, {
    stdio: 'ignore',
    detached: process.platform !== 'win32',
  })
  return async () => {
    await child.end()
    rmSync(profile, { recursive: true, force: true, maxRetries: 10 })
  }
}
