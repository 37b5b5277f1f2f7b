import { build, type Plugin } from 'esbuild'

const ENTRY = `import { addExtension, Packr, RESET_BUFFER_MODE } from './pack.js'
  import { Unpackr } from './unpack.js'
  export default { addExtension, Packr, Unpackr, RESET_BUFFER_MODE }`

/** Puts msgpackr into the copy for bundlers. Its own build without `eval` is CommonJS, of which Angular warns. */
export const inlineMsgpackr: Plugin = {
  name: 'inline-msgpackr',
  setup: (library) =>
    library.onLoad({ filter: /index-no-eval\.cjs$/ }, async () => ({
      contents: await msgpackrModule(),
    })),
}

async function msgpackrModule(): Promise<string> {
  const { outputFiles } = await build({
    stdin: { contents: ENTRY, resolveDir: 'node_modules/msgpackr' },
    bundle: true,
    write: false,
    minify: true,
    format: 'esm',
    // As in that build, the attempt to compile code throws, and msgpackr goes on without it.
    define: { Function: 'undefined' },
  })
  return outputFiles[0]!.text
}
