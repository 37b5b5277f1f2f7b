import { wholeOf, type AnyPart } from '../lib/boundary/part.ts'
import { ConfigError } from '../lib/protocol/errors.ts'

/** Returns the node of a part, and a node as it is. Throws `ConfigError` for a client. */
export function nodeFor<N extends object>(operator: string, target: N | AnyPart, why: string): N {
  const node = wholeOf<N>(target)
  // The mock of a node may be a proxy that has every member.
  if ('connection$' in node && !('leader$' in node))
    throw new ConfigError(`the node of ${operator}`, 'a client', `a node, because ${why}`)
  return node
}
