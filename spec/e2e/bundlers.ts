import { join } from 'node:path'
import { build as esbuild } from 'esbuild'
import { build as vite } from 'vite'

export interface Bundle {
  readonly root: string
  readonly entries: readonly string[]
  readonly outdir: string
  readonly platform: 'node' | 'browser'
  readonly extension: '.mjs' | '.cjs'
  readonly minify: boolean
}

/** Each bundles an application with all its packages, with no setting for rxraft. */
export const BUNDLERS = {
  async esbuild({ root, entries, extension, ...options }: Bundle): Promise<void> {
    const { warnings } = await esbuild({
      ...options,
      absWorkingDir: root,
      entryPoints: [...entries],
      bundle: true,
      format: extension === '.mjs' ? 'esm' : 'cjs',
      outExtension: { '.js': extension },
    })
    if (warnings.length > 0) throw new Error(warnings[0]!.text)
  },

  async Vite({ root, entries, outdir, platform, extension, minify }: Bundle): Promise<void> {
    const input = entries.map((entry) => join(root, entry))
    const output = { entryFileNames: `[name]${extension}`, chunkFileNames: `[hash]${extension}` }
    await vite({
      root,
      logLevel: 'warn',
      ssr: { noExternal: true },
      build: {
        ssr: platform === 'node',
        outDir: outdir,
        emptyOutDir: false,
        minify,
        rolldownOptions: { input, output },
      },
    })
  },
}
