import { preview } from 'vite'
import { beforeAll, describe, expect, it } from 'vitest'
import { lacksBrowser, shows, useBrowser } from '../e2e/browser/dashboard.ts'
import { execute } from '../e2e/npm.ts'

describe.skipIf(lacksBrowser)('the site, below a path as on GitHub Pages', () => {
  const open = useBrowser()
  let url = ''

  beforeAll(async () => {
    await execute(process.execPath, [
      '--import',
      'tsx',
      'tools/site/build.ts',
      '--base',
      '/manual/',
    ])
    const server = await preview({
      root: 'tools/site',
      base: '/manual/',
      appType: 'mpa',
      preview: { host: '127.0.0.1', port: 0 },
    })
    url = server.resolvedUrls!.local[0]!
    return () => server.close()
  }, 600_000)

  async function ask(words: string) {
    const page = await open(url)
    // The button works only once the page has started.
    await page.waitForFunction('document.querySelector("#app").__vue_app__')
    await page.getByRole('button', { name: 'Search' }).click()
    await page.locator('#localsearch-input').fill(words)
    return page
  }

  async function search(words: string, result: RegExp) {
    const page = await ask(words)
    await page.getByRole('listbox').getByRole('link', { name: result }).first().click()
    return page
  }

  it('a search leads to the section that answers it', async () => {
    const page = await search('lost quorum', /Troubleshooting.*A lost quorum$/)
    await page.waitForURL(`${url}docs/operate/troubleshooting.html#a-lost-quorum`)
    await shows(page, 'Stop every server of the old cluster')
  })

  it.each([
    ['Is this library stable enough to use in production?', 'guide/hosting.html#is-rxraft-ready'],
    ['my cron job runs twice on Heroku with two dynos', 'guide/hosting.html#cron-jobs-on-heroku'],
    ['Can I back up by copying the data folder?', 'operate/backups.html#is-a-copy'],
    ['Why do my data directories keep growing?', 'operate/limits.html#the-log-or-data'],
    ['How do I encrypt traffic between nodes with TLS?', 'operate/security.html#encrypt'],
    ['distribted locks', 'guide/locks.html#distributed-locks'],
    ['how to debou', 'guide/deduplication.html'],
  ])('the first result for "%s" is in %s', async (question, answer) => {
    const page = await ask(question)
    const first = page.getByRole('listbox').getByRole('link').first()
    expect(await first.getAttribute('href')).toContain(`/manual/docs/${answer}`)
  })

  it('a search for an export leads to the API reference, and a link leads back', async () => {
    const page = await search('restoreCluster', /^API/)
    await page
      .getByRole('main')
      .getByRole('link', { name: 'restoreCluster', exact: true })
      .first()
      .click()
    await page.getByRole('heading', { name: 'Function restoreCluster' }).waitFor()
    await page.getByRole('link', { name: 'Manual' }).first().click()
    await page.waitForURL(url)
    expect(await page.title()).toContain('rxraft')
  })

  it('a link of the concepts opens its scenario', async () => {
    const page = await open(`${url}docs/guide/concepts.html`)
    await page.getByRole('link', { name: 'A snapshot', exact: true }).click()
    await page.locator('[aria-current]', { hasText: 'A snapshot' }).waitFor()
  })

  it('the home page plays the playground by itself', async () => {
    const page = await open(url, { reducedMotion: 'no-preference' })
    const time = page.frameLocator('iframe').getByRole('slider')
    const first = await time.inputValue()
    await expect.poll(() => time.inputValue()).not.toBe(first)
  })

  it('no sample of the first pages is clipped on a desktop', async () => {
    for (const path of ['', 'overview.html', 'docs/guide/getting-started.html']) {
      const page = await open(url + path)
      const clipped =
        '[...document.querySelectorAll("pre")].filter((it) => it.scrollWidth > it.clientWidth)'
      expect(await page.evaluate(`${clipped}.map((it) => it.textContent)`)).toEqual([])
    }
  })

  it('the navigation leads to the playground, and a link leads back', async () => {
    const page = await open(url)
    await page
      .getByRole('navigation', { name: 'Main Navigation' })
      .getByRole('link', { name: 'Playground' })
      .click()
    await shows(page, 'Copy as a test')
    await page.getByRole('link', { name: 'Manual' }).click()
    await page.waitForURL(`${url}docs/guide/testing.html#try-faults-in-the-playground`)
  })
})
