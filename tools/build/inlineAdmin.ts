import { readFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import type { Plugin } from 'esbuild'
import { pageIn } from '../../extensions/admin/http/pageFiles.ts'

/** Puts the dashboard and the version into the code of `rxraft/admin`, because bundlers leave files behind. */
export const inlineAdmin: Plugin = {
  name: 'inline-admin',
  setup(library) {
    library.onLoad({ filter: /admin.version\.ts$/ }, () => {
      const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string }
      return { contents: `export const VERSION = ${JSON.stringify(version)}` }
    })
    library.onLoad({ filter: /admin.application.page\.ts$/ }, () => {
      const files = [...pageIn(pathToFileURL('dist/admin/ui/'))()].map(
        ([name, bytes]) =>
          `['${name}', Buffer.from('${Buffer.from(bytes).toString('base64')}', 'base64')]`,
      )
      return {
        contents: `let files; export const page = () => (files ??= new Map([${files.join()}]))`,
      }
    })
  },
}
