import { ConfigError } from '../../../lib/protocol/errors.ts'
import { bundledWs } from './bundledWs.ts'

type ClassName = 'WebSocket' | 'WebSocketServer'

/**
 * Loads a class of the package `ws`. An import would slow down programs without WebSockets, and break esbuild's
 * bundles in the format `esm`, in which `ws` cannot load the modules of Node.js. Throws `ConfigError`.
 */
export function loadWs<T>(name: ClassName): T {
  const classIn = (ws: unknown) => (ws as Partial<Record<ClassName, T>> | undefined)?.[name]
  const found = classIn(installedWs()) ?? classIn(bundledWs())
  if (found !== undefined) return found
  throw new ConfigError(name, undefined, 'the class of the package ws, which cannot be loaded here')
}

function installedWs(): unknown {
  try {
    // A bundle in CommonJS has no `import.meta.url`. Bundlers would try to follow an imported `createRequire`.
    return process.getBuiltinModule('node:module').createRequire(import.meta.url || __filename)(
      'ws',
    )
  } catch {
    return undefined
  }
}
