import { readFileSync } from 'node:fs'
import { slug } from 'github-slugger'
import { defineConfig, type DefaultTheme } from 'vitepress'
import { miniSearch } from '../search.ts'

/** Written by `tools/site/build.ts`. */
const { base, version, description, sidebar } = JSON.parse(
  readFileSync(new URL('../pages/site.json', import.meta.url), 'utf8'),
) as {
  base: string
  version: string
  description: string
  sidebar: DefaultTheme.SidebarMulti
}

export default defineConfig({
  title: 'rxraft',
  description,
  base,
  srcDir: 'pages',
  outDir: 'dist',
  head: [['link', { rel: 'icon', href: `${base}icon.svg` }]],
  // `tools/site/deadLinks.ts` checks the built pages instead, with their anchors.
  ignoreDeadLinks: true,
  metaChunk: true,
  markdown: {
    // The same Markdown must work on GitHub: its anchors, and no meaning for braces.
    anchor: { slugify: (heading) => slug(heading) },
    attrs: { disable: true },
    config(markdown) {
      markdown.renderer.rules.code_inline = (tokens, i) =>
        `<code v-pre>${markdown.utils.escapeHtml(tokens[i]!.content)}</code>`
      // Without a target, the router of VitePress would look for a page of its own.
      const renderLink = markdown.renderer.rules.link_open!
      markdown.renderer.rules.link_open = (tokens, i, ...rest) => {
        const isOutside = /^(\.\.\/)+(api|play)\//.test(tokens[i]!.attrGet('href') ?? '')
        if (isOutside) tokens[i]!.attrSet('target', '_self')
        return renderLink(tokens, i, ...rest)
      }
    },
  },
  // The index of the search is large, and loads only when somebody searches.
  vite: { build: { chunkSizeWarningLimit: 2000 } },
  themeConfig: {
    logo: '/icon.svg',
    search: {
      provider: 'local',
      options: { detailedView: true, miniSearch },
    },
    outline: [2, 3],
    sidebar,
    nav: [
      { text: 'Overview', link: '/overview' },
      { text: 'Guide', link: '/docs/guide/getting-started', activeMatch: '/docs/guide/' },
      { text: 'Operate', link: '/docs/operate/admin', activeMatch: '/docs/operate/' },
      { text: 'Store', link: '/docs/store/', activeMatch: '/docs/store/' },
      { text: 'API', link: '/docs/reference/exports', activeMatch: '/docs/reference/' },
      { text: 'Playground', link: '/play/', target: '_self' },
      { text: version, link: '/CHANGELOG' },
    ],
  },
})
