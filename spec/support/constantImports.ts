import type { Plugin } from 'vitest/config'

const NAMED_IMPORT = /^import \{([^}]*)\} from ("(?:\.[^"]*\.ts|rxjs|rxraft[^"]*)");$/gm

/**
 * Binds imported names once. Vitest would call a getter at each use, which slows down the simulator.
 * This needs modules without import circles and without `export let`. Specs stay as they are, for `vi.mock`.
 */
export const constantImports: Plugin = {
  name: 'constant-imports',
  enforce: 'post',
  transform(source, path) {
    if (!path.endsWith('.ts') || path.endsWith('.spec.ts')) return undefined
    const code = source.replace(
      NAMED_IMPORT,
      (_, names: string, from: string, at: number) =>
        `import * as module${at} from ${from}; const {${names.replaceAll(' as ', ': ')}} = module${at};`,
    )
    // Every line keeps its number, so the source map stays valid.
    return { code, map: null }
  },
}
