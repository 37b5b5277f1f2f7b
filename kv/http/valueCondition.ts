import { createHash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { firstValueFrom } from 'rxjs'
import { conditionFailed } from './conditions.ts'
import type { Result, StoreNode, Version, Write } from '../store/types.ts'
import { problem, type HttpReply } from '../../extensions/admin/http/replies.ts'

// The store's rules know no condition on a value, and servers of all releases must apply a log alike. So this server
// reads the key, and writes if its version is still the same. A version has one value, which makes that atomic.

/** The SHA-256 of the value that `If-Match` asks for. */
export function expectedHashOf({ headers }: IncomingMessage): string | undefined {
  const { 'if-match': match = '', 'if-none-match': noneMatch } = headers
  if (noneMatch !== undefined) return undefined
  const text = /^"value:(.*)"$/s.exec(match)?.[1]
  if (text === undefined) return /^"sha256:([\da-f]{64})"$/i.exec(match)?.[1]?.toLowerCase()
  // Node.js gives each byte of a header as one character.
  const bytes = text.replace(/%([\da-f]{2})/gi, (_, hex: string) =>
    String.fromCharCode(parseInt(hex, 16)),
  )
  return hashOfValue(Buffer.from(bytes, 'latin1'))
}

export const hashOfValue = (value: Uint8Array): string =>
  createHash('sha256').update(value).digest('hex')

/** Each further round needs another write of the same value in between. */
export const MAX_ROUNDS = 100

/** No key is empty, so this changes nothing. Under an idempotency key, its `not-found` records that the value differed. */
const MISMATCH: Write = ['delete', '', null]

interface Comparison<T> {
  readonly write: Write
  readonly hash: string
  readonly isIdempotent: boolean
  /** Under an idempotency key, each round has a record of its own. So a repeated request goes the way of the first. */
  readonly propose: (write: Write, round: number) => Promise<T>
}

/** Resolves with the proposal that has decided, or with the refusal. */
export async function writeIfValue<T extends { readonly result: Result }>(
  node: StoreNode,
  { write, hash, isIdempotent, propose }: Comparison<T>,
): Promise<T | HttpReply> {
  for (let round = 0; round < MAX_ROUNDS; round++) {
    const [item] = (await firstValueFrom(node.query({ type: 'get', key: write[1] }))).items
    const isMatch = item !== undefined && hashOfValue(item.value) === hash
    const mismatch = () => conditionFailed(item?.version ?? 0, 'the key had another value')
    if (!isMatch && !isIdempotent) return mismatch()
    const end = await propose(isMatch ? atVersion(write, item.version) : MISMATCH, round)
    const { result } = end
    if (result.ok || result.reason === 'reused') return end
    if (result.reason === 'not-found') return result.first ? replayed(mismatch()) : mismatch()
  }
  const message = `others wrote the same value ${MAX_ROUNDS} times in between: nothing was written`
  return problem(409, 'contended', message)
}

const atVersion = (write: Write, version: Version): Write =>
  write.with(write[0] === 'put' ? 3 : 2, version) as unknown as Write

export const replayed = (reply: HttpReply): HttpReply => ({
  ...reply,
  headers: { ...reply.headers, 'idempotent-replayed': 'true' },
})
