import { createHash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { NotLeader } from 'rxraft'
import { firstValueFrom } from 'rxjs'
import { SCOPE } from '../store/idempotencyRecords.ts'
import type { IdempotentWrite, StoreNode, Write } from '../store/types.ts'
import { currentStatus } from '../../extensions/admin/currentStatus.ts'
import { refuse } from '../../extensions/admin/http/replies.ts'

/** Maximum length of an idempotency key, in bytes. */
export const MAX_IDEMPOTENCY_KEY_BYTES = 255

/** Value of the header `Idempotency-Key`: printable ASCII characters. */
export function idempotencyKeyOf({ headers }: IncomingMessage): string | undefined {
  const key = headers['idempotency-key']?.toString()
  if (key === undefined) return undefined
  if (/^[ -~]+$/.test(key) && key.length <= MAX_IDEMPOTENCY_KEY_BYTES) return key
  throw refuse(
    400,
    'bad-idempotency-key',
    `Idempotency-Key has ${key.length} characters: it should have 1 to ${MAX_IDEMPOTENCY_KEY_BYTES}, of ASCII`,
  )
}

/**
 * Turns the write into a command that servers apply once. The prefix of a token is part of the name, so that tenants
 * share none.
 */
export async function idempotentCommand(
  node: StoreNode,
  write: Write,
  text: string,
  prefix = '',
  digest = digestOf(write),
): Promise<IdempotentWrite> {
  const named = (name: string): IdempotentWrite => ['once', name, digest, write]
  // An earlier attempt may have had another token, or the log has it from version 0.2.
  const findEarlier = (consistency: 'stale' | 'linearizable') =>
    node.query({ type: 'record', text, digest }, { consistency })
  if (prefix === '') {
    // The answer comes at once, unless the server is starting: most writes need not wait for it.
    let name = text
    findEarlier('stale')
      .subscribe({ next: (earlier) => (name = earlier.name ?? text), error: () => undefined })
      .unsubscribe()
    return named(name)
  }
  const { role, leader } = currentStatus(node)
  if (role !== 'leader') throw new NotLeader(leader)
  const { name } = await firstValueFrom(findEarlier('linearizable'))
  return named(name ?? text + SCOPE + hashOf(prefix))
}

/** Short, because the size of a command is limited. */
const hashOf = (prefix: string): string =>
  createHash('sha256').update(prefix).digest('base64url').slice(0, 16)

/** Number of characters: 132 bits. */
const DIGEST_LENGTH = 22

/** Digest of a write, to detect an idempotency key that is used for two different writes. */
export function digestOf(write: Write, expectedHash = ''): string {
  const [type, key] = write
  // Leave out the time, which differs when the same request is sent again.
  const content = type === 'put' ? [type, key, write[3], write[4]?.ttl] : [type, key, write[2]]
  const hash = createHash('sha256').update(`${JSON.stringify(content)}${expectedHash}\n`)
  if (type === 'put') hash.update(write[2])
  return hash.digest('base64url').slice(0, DIGEST_LENGTH)
}
