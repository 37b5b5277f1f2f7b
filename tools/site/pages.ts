// Turns the Markdown of the repository into the sources of the site.

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join, posix } from 'node:path'
import { linkScenarios } from './scenarios.ts'

/** Contents by path. */
export type Files = ReadonlyMap<string, string | Buffer>

/** A code block or code span, which stays as it is, or the target of a link. */
const CODE_OR_LINK = /^ *(`{3,})[^`]*?$[\s\S]*?^ *\1$|`[^`\n]*`|\]\(([^)\s]+)\)/gm
const PICTURE = /\.(png|svg|jpg|gif|webp)$/
const LANGUAGES = new Set(['ts', 'js', 'json', 'yaml', 'sql', 'toml', 'html', 'css'])

/**
 * Returns the README, the pages in `docs`, and all that they link to.
 * A linked source file or folder becomes a page too, so the site needs no repository beside it.
 */
export function collectPages(root: string): Files {
  const files = new Map<string, string | Buffer>()
  // The loop below also visits what it adds.
  const sources = new Set(['README.md', ...markdownIn(root, 'docs')])
  for (const source of sources) {
    if (PICTURE.test(source)) {
      files.set(source, readFileSync(join(root, source)))
      continue
    }
    const page = pageOf(root, source)
    const text = markdownOf(root, source).replace(CODE_OR_LINK, (match, _, link?: string) => {
      if (link === undefined || /^([a-z]+:|#)/.test(link)) return match
      const [path = '', anchor] = link.split('#')
      const target = resolveLink(root, source, posix.join(posix.dirname(page), path))
      sources.add(target)
      const relative = posix.relative(posix.dirname(page), pageOf(root, target))
      return `](./${relative}${anchor === undefined ? '' : `#${anchor}`})`
    })
    files.set(page, linkScenarios(page, text))
  }
  return files
}

const isFolder = (root: string, path: string): boolean => statSync(join(root, path)).isDirectory()

const markdownIn = (root: string, folder: string): string[] =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .map((name) => `${folder}/${name.replaceAll('\\', '/')}`)
    .filter((path) => path.endsWith('.md'))

/** As on GitHub, the link to a folder shows its README. */
function resolveLink(root: string, source: string, path: string): string {
  if (!existsSync(join(root, path))) {
    throw new Error(`${source} links to ${path}, which does not exist`)
  }
  const readme = posix.join(path, 'README.md')
  return existsSync(join(root, readme)) ? readme : path.replace(/\/$/, '')
}

function pageOf(root: string, source: string): string {
  if (PICTURE.test(source)) return source
  if (source === 'README.md') return 'overview.md'
  if (isFolder(root, source)) return `${source}/index.md`
  if (source.endsWith('.md')) return source.replace(/README\.md$/, 'index.md')
  // VitePress would take `a.html.md` for the page `a.md`.
  return `${source.replace(/\.html$/, '-html')}.md`
}

function markdownOf(root: string, source: string): string {
  const heading = `---\nsearch: false\naside: false\n---\n\n# \`${source}\`\n\n`
  if (isFolder(root, source)) {
    const items = readdirSync(join(root, source), { withFileTypes: true })
      .filter(({ name }) => !name.startsWith('.'))
      .map((item) => (item.isFile() ? `- [${item.name}](${item.name})` : `- ${item.name}/`))
    return heading + items.join('\n')
  }
  const text = readFileSync(join(root, source), 'utf8').replaceAll('\r\n', '\n')
  if (source.endsWith('.md')) return text
  const extension = posix.extname(source).slice(1)
  const fence = '`'.repeat(8)
  return `${heading}${fence}${LANGUAGES.has(extension) ? extension : ''}\n${text.trimEnd()}\n${fence}\n`
}
