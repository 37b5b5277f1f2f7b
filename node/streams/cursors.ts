import { beganWithCursors } from '../../lib/protocol/additions/cluster/identity.ts'
import { ConfigError } from '../../lib/protocol/errors.ts'
import type { State } from '../../lib/protocol/state.ts'
import type { Identity, Index } from '../../lib/protocol/types.ts'
import { restoreBefore } from '../backup/newPosition.ts'

/** A position of `follow`, and the identity of the cluster that gave it, if that is known. */
export interface Cursor {
  readonly cluster: string | undefined
  readonly index: Index
}

export const cursorOf = ({ id, isConfirmed }: Identity, index: Index): string =>
  `${isConfirmed ? id : ''}:${index}`

/** Reads the option `after`. Throws `ConfigError`. */
export function parseCursor(after: unknown): Cursor {
  // A text column gives a stored index back as digits.
  const text = typeof after === 'string' || typeof after === 'number' ? String(after) : ''
  const [, cluster, index] = /^(?:([0-9a-f]{32})?:)?(\d+)$/.exec(text) ?? []
  if (Number.isSafeInteger(Number(index))) return { cluster, index: Number(index) }
  throw new ConfigError('after', after, 'the `cursor` of an event, or 0 for the whole log')
}

/**
 * Whether the subscriber's past is that of this cluster. If that is unknown, a reset is always right. Throws
 * `ConfigError` for the cursor of an unrelated cluster, whose reset could wipe a projection because a volume is missing.
 */
export function isOfThisCluster({ cluster, index }: Cursor, state: State): boolean {
  const { id, isConfirmed } = state.cluster.identity
  if (cluster === undefined) return index === 0 || !beganWithCursors(id)
  if (cluster === id) return true
  const continuesAnother = restoreBefore(state.term) !== undefined
  if (continuesAnother || !isConfirmed) return false
  throw new ConfigError(
    'after',
    `${cluster}:${index}`,
    `a cursor of this cluster, ${id}. If you expected the old data, check \`directory\` and the volumes. Otherwise delete the saved cursor, so that \`follow\` begins with a reset`,
  )
}
