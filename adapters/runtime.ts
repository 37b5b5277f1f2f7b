import { RaftError } from '../lib/protocol/errors.ts'

/** The runtime lacks something that rxraft needs. */
export class Unsupported extends RaftError {
  readonly code = 'unsupported'
}

type Versions = Readonly<Partial<Record<'node' | 'bun', string>>>

/** The name of the runtime, unless it is Node.js. */
export const otherRuntime = (versions: object = process.versions): string | undefined =>
  ['Deno', 'Bun'].find((name) => name.toLowerCase() in versions)

/** Throws `Unsupported` on versions of Node.js that lack what the adapters import. */
export function checkNode({ node = '' }: Versions = process.versions): void {
  const [major = 0, minor = 0] = node.split('.').map(Number)
  if (major > 20 || (major === 20 && minor >= 16)) return
  throw new Unsupported(`rxraft needs Node.js 20.16 or later, and this is ${node}: update Node.js`)
}
