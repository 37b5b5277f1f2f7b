import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Plugin } from 'esbuild'

// The copy for bundlers contains msgpackr.
const folders = new Set(['extensions/admin/ui/fonts', 'node_modules/msgpackr'])

/** Notes each package whose code goes into a bundle. */
export const notePackages: Plugin = {
  name: 'licences',
  setup: (build) =>
    build.onLoad({ filter: /node_modules/ }, ({ path }) => {
      const [folder] = /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path.replaceAll('\\', '/'))!
      folders.add(folder)
      return undefined
    }),
}

/** The licences of all bundled packages and fonts, which must accompany each copy. Call it after bundling. */
export const licences = (): string => [...folders].sort().map(licenceOf).join('\n\n')

function licenceOf(folder: string): string {
  const name = folder.split('node_modules/').at(-1)!
  const file = readdirSync(folder).find((file) => /^licen[cs]e/i.test(file))
  const text = readFileSync(join(folder, file ?? 'package.json'), 'utf8')
  if (file !== undefined) return `# ${name}\n\n${text}`
  const { author, license } = JSON.parse(text) as { author: string; license: string }
  return `# ${name}\n\nBy ${author}, under the licence ${license}.\n`
}
