import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { expect, it } from 'vitest'
import { documents } from './blocks.ts'

/** Returns the text of a Markdown file without its code blocks. */
const proseOf = (file: string): string =>
  readFileSync(file, 'utf8').replace(/^(`{3,})[^`]*$[\s\S]*?^\1$/gm, '')

/** Returns the anchors of a page, as GitHub derives them from its headings. */
function anchorsOf(file: string): ReadonlySet<string> {
  const anchors = new Set<string>()
  for (const [, heading] of proseOf(file).matchAll(/^#+ (.*)$/gm)) {
    const text = heading!.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1').toLowerCase()
    const anchor = text.replace(/[^\p{L}\p{N}\s_-]/gu, '').replace(/\s/g, '-')
    let count = 0
    while (anchors.has(count === 0 ? anchor : `${anchor}-${count}`)) count++
    anchors.add(count === 0 ? anchor : `${anchor}-${count}`)
  }
  return anchors
}

function isBroken(file: string, link: string): boolean {
  const [path = '', anchor] = link.split('#')
  const target = path === '' ? file : posix.join(posix.dirname(file), path)
  if (!existsSync(target)) return true
  return anchor !== undefined && target.endsWith('.md') && !anchorsOf(target).has(anchor)
}

it('every link in the docs leads to a file that exists, and to a heading in it', () => {
  const broken = documents().flatMap((file) =>
    [...proseOf(file).matchAll(/\]\(([^)\s]+)\)/g)]
      .map(([, link]) => link!)
      .filter((link) => !/^[a-z]+:/.test(link) && isBroken(file, link))
      .map((link) => `${file}: ${link}`),
  )
  expect(broken).toEqual([])
})

it('every page that a message, a comment or a deployment file names exists, with its heading', () => {
  const broken = [
    'lib',
    'operators',
    'node',
    'adapters',
    'extensions',
    'kv',
    'cli',
    'examples/recipes',
  ]
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((it) => `${folder}/${it}`),
    )
    .filter((file) => /(\.(tsx?|yaml|service)|Dockerfile)$/.test(file))
    .flatMap((file) =>
      [...readFileSync(file, 'utf8').matchAll(/\bdocs\/[\w/-]+\.md(?:#[\w-]+)?/g)]
        .filter(([link]) => isBroken('README.md', link))
        .map(([link]) => `${file}: ${link}`),
    )
  expect(broken).toEqual([])
})

it('a page of the guide that speaks of the kinds of servers links to the concepts', () => {
  const unexplained = documents()
    .filter((file) => file.startsWith('docs/guide/') && !file.endsWith('/concepts.md'))
    .filter((file) =>
      /\b(voter|standby|learner|witness|quorum)/i.test(proseOf(file).replace(/`.*?`/g, '')),
    )
    .filter((file) => !proseOf(file).includes('concepts.md'))
  expect(unexplained).toEqual([])
})
