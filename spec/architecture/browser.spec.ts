import { build } from 'esbuild'
import { expect, it } from 'vitest'

it.each([
  'adapters/client/browser.ts',
  'kv/connect.ts',
  'node/internal.ts',
  'node/metrics/index.ts',
])('what a browser gets of %s has nothing of Node in it', async (entry) => {
  const { outputFiles } = await build({
    entryPoints: [entry],
    bundle: true,
    write: false,
    logLevel: 'silent',
    format: 'esm',
    platform: 'browser',
    tsconfigRaw: {},
    // msgpackr uses `Buffer` only where it exists.
    external: ['rxjs', 'msgpackr/*', 'rxraft/*'],
  })
  const { text } = outputFiles[0]!
  const unguarded = text.replaceAll('globalThis.Buffer?.', '')
  expect(unguarded).not.toMatch(/\bBuffer\b|\brequire\(|\bprocess\.(?!getBuiltinModule)/)
})
