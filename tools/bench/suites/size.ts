import { fileURLToPath } from 'node:url'
import { brotliCompressSync } from 'node:zlib'
import { build } from 'esbuild'
import { formatResults } from '../report/format.ts'
import { summarize } from '../report/report.ts'
import type { Suite } from '../suite.ts'

const ROOT = fileURLToPath(new URL('../../..', import.meta.url))

export const size: Suite = {
  name: 'size',
  about: 'size of the entry point rxraft without rxjs, minified and compressed with brotli',
  run: async (_effort, _environment, print) => {
    const bytes = await minified('node/main.ts')
    const measured = { suite: 'size', case: 'rxraft', unit: 'kB' }
    const packed = brotliCompressSync(bytes).length
    const found = [
      summarize({ ...measured, metric: 'minified', values: [bytes.length / 1000] }),
      summarize({
        ...measured,
        metric: 'brotli',
        values: [packed / 1000],
      }),
    ]
    print(formatResults(found))
    return found
  },
}

export async function minified(entry: string): Promise<Uint8Array> {
  const { outputFiles } = await build({
    absWorkingDir: ROOT,
    entryPoints: [entry],
    bundle: true,
    minify: true,
    write: false,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    external: ['rxjs'],
  })
  return outputFiles[0]!.contents
}
