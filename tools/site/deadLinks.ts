import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const ORIGIN = 'https://site.invalid'

/**
 * Returns the links and pictures of built pages that lead to no file of the site, or to no place in it.
 * VitePress itself checks neither anchors nor the navigation. Links to other hosts are not checked.
 */
export function deadLinks(folder: string, base: string, pages: readonly string[]): string[] {
  const texts = new Map<string, string>()
  const read = (file: string): string => {
    if (!texts.has(file)) texts.set(file, readFileSync(file, 'utf8'))
    return texts.get(file)!
  }

  function isDead({ origin, pathname, hash }: URL): boolean {
    if (origin !== ORIGIN) return false
    if (!pathname.startsWith(base)) return true
    const path = pathname.replace(/\/$/, '/index.html').slice(base.length)
    const file = join(folder, decodeURIComponent(path))
    if (!existsSync(file)) return true
    // The playground reads a scenario from its fragment.
    if (path === 'play/index.html') return false
    return hash !== '' && !read(file).includes(` id="${decodeURIComponent(hash.slice(1))}"`)
  }

  return pages.flatMap((page) =>
    [...read(join(folder, page)).matchAll(/<(?:a|img)\b[^>]*? (?:href|src)="([^"]*)"/g)]
      .map(([, link]) => link!)
      .filter((link) => isDead(new URL(link, ORIGIN + base + page)))
      .map((link) => `${page}: ${link}`),
  )
}
