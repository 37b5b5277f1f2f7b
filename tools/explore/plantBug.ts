import { build } from 'esbuild'
import { readFile } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import type { Reduce } from './server.ts'

/** A bug to plant in `lib/protocol/`: a text that occurs exactly once in its sources, and the replacement. */
export interface Bug {
  readonly text: string
  readonly by: string
}

const ENTRY = fileURLToPath(new URL('../../lib/protocol/step.ts', import.meta.url))

/** Bundles the reducer with a bug and without its invariants, in memory. Throws if the text does not occur exactly once. */
export async function plantBug({ text, by }: Bug): Promise<Reduce> {
  let found = 0
  const { outputFiles } = await build({
    entryPoints: [ENTRY],
    bundle: true,
    write: false,
    format: 'esm',
    logLevel: 'silent',
    plugins: [
      {
        name: 'plant',
        setup: ({ onLoad }) =>
          onLoad({ filter: /\/lib\/.*\.ts$/ }, async ({ path }) => {
            // They would stop most bugs first, and so hide whether the explorer's own checks work.
            if (path.endsWith('/invariants.ts'))
              return { contents: 'export function checkStep() {}' }
            const parts = (await readFile(path, 'utf8')).split(text)
            found += parts.length - 1
            return { contents: parts.join(by), loader: 'ts' }
          }),
      },
    ],
  })
  if (found !== 1)
    throw new Error(`"${text}" occurs ${found} times in lib/protocol/, expected once`)
  const code = Buffer.from(outputFiles[0]!.contents).toString('base64')
  const { reduce } = (await import(`data:text/javascript;base64,${code}`)) as { reduce: Reduce }
  return reduce
}
