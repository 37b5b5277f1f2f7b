import type { IncomingMessage } from 'node:http'
import type { Condition } from '../store/types.ts'
import { problem, refuse, type HttpReply } from '../../extensions/admin/http/replies.ts'

/** Condition of a write, from `If-Match` or `If-None-Match`. */
export function conditionOf({ headers }: IncomingMessage): Condition {
  const match = headers['if-match']
  const noneMatch = headers['if-none-match']
  if (match === undefined && noneMatch === undefined) return null
  if (match !== undefined && noneMatch !== undefined) {
    throw refuse(400, 'bad-condition', 'If-Match and If-None-Match exclude each other')
  }
  if (noneMatch !== undefined) {
    if (noneMatch === '*') return 'absent'
    throw refuse(400, 'bad-condition', `If-None-Match is ${noneMatch}: a write takes only *`)
  }
  if (match === '*') return 'present'
  const version = Number(/^"(\d+)"$/.exec(match!)?.[1])
  if (Number.isSafeInteger(version)) return version
  throw refuse(
    400,
    'bad-condition',
    `If-Match is ${match}: it should be * or a version in quotes, or "value:TEXT" or "sha256:HEX"`,
  )
}

/** Response to a read whose condition does not hold. `undefined` if the client gets the value. */
export function conditionalReply(
  { headers }: IncomingMessage,
  version: number,
): HttpReply | undefined {
  const { 'if-match': match, 'if-none-match': noneMatch } = headers
  if (match !== undefined && !includesVersion(match, version)) return conditionFailed(version)
  // Proxies that compress a response mark its version as weak.
  const isKnown =
    noneMatch !== undefined && includesVersion(noneMatch.replaceAll('W/', ''), version)
  return isKnown ? { status: 304, headers: { etag: `"${version}"` }, body: '' } : undefined
}

const includesVersion = (versions: string, version: number): boolean =>
  versions.split(',').some((tag) => ['*', `"${version}"`].includes(tag.trim()))

/** `version` is 0 if the key does not exist. */
export function conditionFailed(
  version: number,
  difference = `the key's version is ${version}`,
): HttpReply {
  const found = version === 0 ? 'the key does not exist' : difference
  return problem(412, 'condition-failed', found, {
    fields: { version: version === 0 ? null : version },
  })
}
