import { readFileSync } from 'node:fs'
import { build, type Plugin } from 'esbuild'

/** Puts the package `ws` into the copy for bundlers, in a form that needs no `require` and runs only on demand. */
export const inlineWs: Plugin = {
  name: 'inline-ws',
  setup: (library) =>
    library.onLoad({ filter: /bundledWs\.ts$/ }, async () => ({
      contents: `/*! ws: ${readFileSync('node_modules/ws/LICENSE', 'utf8')} */
        const load = (builtIn, module) => { ${await wsProgram()}; return module.exports }
        let loaded
        export const bundledWs = () => (loaded ??= load((name) => process.getBuiltinModule(name), {}))`,
    })),
}

async function wsProgram(): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: ['node_modules/ws/index.js'],
    bundle: true,
    write: false,
    minify: true,
    platform: 'node',
    target: 'node20',
    format: 'cjs',
    // Its optional addons cannot be bundled.
    define: { 'process.env.WS_NO_BUFFER_UTIL': 'true', 'process.env.WS_NO_UTF_8_VALIDATE': 'true' },
  })
  return outputFiles[0]!.text.replaceAll(/\brequire\(/g, 'builtIn(')
}
