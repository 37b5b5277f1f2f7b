import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { LIBRARY } from '../../tools/build/entries.ts'
import { placeOf } from '../../tools/playground/model/link.ts'
import { readyOf } from '../../tools/playground/model/ready.ts'
import { deadLinks } from '../../tools/site/deadLinks.ts'
import { homePage } from '../../tools/site/home.ts'
import { sidebarsOf } from '../../tools/site/navigation.ts'
import { collectPages } from '../../tools/site/pages.ts'

function folderWith(files: Readonly<Record<string, string>>): string {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-site-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text)
  }
  return folder
}

it('the site makes pages of linked sources and folders, and leaves code as it is', () => {
  const code = '`a[0](b)`\n```js\nlog[level](text)\n```'
  const files = collectPages(
    folderWith({
      'README.md': `[\`a\`](docs/a/README.md#top) [app](app) ${code}`,
      'docs/a/README.md': '[home](../../README.md) ![](a.png)',
      'docs/a/a.png': 'picture',
      'app/main.ts': 'handlers[0](event)',
    }),
  )
  expect(files.get('overview.md')).toBe(
    `[\`a\`](./docs/a/index.md#top) [app](./app/index.md) ${code}`,
  )
  expect(files.get('docs/a/index.md')).toBe('[home](./../../overview.md) ![](./a.png)')
  expect(String(files.get('docs/a/a.png'))).toBe('picture')
  expect(files.get('app/main.ts.md')).toContain('ts\nhandlers[0](event)\n')
})

it('the site finds the target of each link in the manual, and begins with the tutorial', () => {
  expect(sidebarsOf(collectPages('.'))['/'][0]!.items[0]!.link).toBe(
    '/docs/guide/getting-started.md',
  )
})

it('on the site, the links of the concepts open the scenarios that they name', () => {
  const page = String(collectPages('.').get('docs/guide/concepts.md'))
  const links = [...page.matchAll(/\[([^\]]+)\]\(\.\.\/\.\.\/play\/(#\S+?)\)/g)]
  expect(links.length).toBeGreaterThan(5)
  for (const [, name, hash] of links) expect(readyOf(placeOf(hash!).scenario)?.name).toBe(name)
})

it('the site refuses a link to a missing scenario', () => {
  const root = folderWith({
    'README.md': '[A flood](docs/testing.md#scenarios)',
    'docs/testing.md': '',
  })
  expect(() => collectPages(root)).toThrow('overview.md links to the scenario "A flood"')
})

it('the home page has a sample, and plays a ready scenario', () => {
  const home = homePage()
  expect(home).toContain('await replica(')
  const [, hash] = /<iframe .* src="play\/(.*?)"/.exec(home)!
  expect(readyOf(placeOf(hash!).scenario)?.name).toBe('A leader is cut off')
})

it('the page of the API says what each entry point is for', () => {
  const page = readFileSync('docs/reference/exports.md', 'utf8')
  const names = Object.keys(LIBRARY).map((name) => `rxraft/${name}`.replace('/index', ''))
  expect(names.filter((name) => !page.includes(`| \`${name}\` `))).toEqual(['rxraft/internal'])
})

it('the page of a linked HTML file has a name that VitePress can route', () => {
  const files = collectPages(folderWith({ 'README.md': '[a](docs/a.html)', 'docs/a.html': '<p>' }))
  expect([...files.keys()]).toEqual(['overview.md', 'docs/a-html.md'])
})

it('the site refuses a link to a missing file', () => {
  const root = folderWith({ 'README.md': '', 'docs/a.md': '[b](b.md)' })
  expect(() => collectPages(root)).toThrow('docs/a.md links to docs/b.md, which does not exist')
})

it('the site finds built links to a missing page or heading, or outside its path', () => {
  const alive = ['a/b.html#top', '/manual/', 'https://example.com/']
  const dead = ['a/b.html#gone', '#gone', 'a/', '/a/b.html']
  const folder = folderWith({
    'index.html': [...alive, ...dead].map((link) => `<a href="${link}">`).join(''),
    'a/b.html': '<h1 id="top">',
  })
  expect(deadLinks(folder, '/manual/', ['index.html'])).toEqual(
    dead.map((link) => `index.html: ${link}`),
  )
})

it("the users' sidebar puts unknown pages after the known ones, and has no internals", () => {
  const paths = ['extra/one', 'guide/added', 'guide/tools', 'internals/laws', 'guide/concepts']
  const sidebars = sidebarsOf(new Map(paths.map((path) => [`docs/${path}.md`, `# ${path}`])))
  expect(sidebars['/'].map(({ text, items }) => [text, ...items.map((item) => item.text)])).toEqual(
    [
      ['Start', 'guide/concepts'],
      ['Production', 'guide/tools', 'guide/added'],
      ['More', 'extra/one'],
    ],
  )
  expect(sidebars['/docs/internals/']).toMatchObject([{ items: [{ text: 'internals/laws' }] }])
})

it("the table of contents has the pages of the users' sidebar, in its order", () => {
  const listed = [
    ...String(collectPages('.').get('docs/index.md')).matchAll(/^(?:\d+\.|-) \[.*\]\(\.(.*)\)/gm),
  ]
  expect(listed.map(([, path]) => `/docs${path}`)).toEqual(
    sidebarsOf(collectPages('.'))['/'].flatMap(({ items }) => items.map(({ link }) => link)),
  )
})

it('`npm install` fetches no generator of the site', () => {
  expect(readFileSync('package-lock.json', 'utf8')).not.toContain('vitepress')
})
