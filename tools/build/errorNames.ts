import { readFile } from 'node:fs/promises'
import type { Plugin } from 'esbuild'

const ERROR_CLASS = /^(?:export )?(?:abstract )?class (\w+) extends \w*Error \{/gm

/**
 * Writes its name into each error class, so that `error.name` survives the application's minifier. esbuild's
 * `keepNames` would also name every closure at run time, which is slow.
 */
export const errorNames: Plugin = {
  name: 'error-names',
  setup: (build) =>
    build.onLoad({ filter: /\.ts$/ }, async ({ path }) => ({
      contents: (await readFile(path, 'utf8')).replace(ERROR_CLASS, "$& static name = '$1';"),
      loader: 'ts',
    })),
}
