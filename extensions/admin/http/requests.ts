import { MAX_NAME_BYTES } from '../names.ts'
import { checkParameterNames } from './parameters.ts'
import { refuse } from './replies.ts'

/** Parsed URL of a request. */
export interface Target {
  /** Path and query, not decoded. */
  readonly url: string
  /** Path, not decoded. */
  readonly path: string
  readonly params: URLSearchParams
}

const NONE = new URLSearchParams()

export function targetOf(sent: string): Target {
  const url = originForm(sent)
  const queryStart = url.indexOf('?')
  if (queryStart < 0) return { url, path: url, params: NONE }
  const search = url.slice(queryStart + 1)
  decoded(search)
  const params = new URLSearchParams(search)
  checkParameterNames(params)
  return { url, path: url.slice(0, queryStart), params }
}

/**
 * Removes scheme and host, which proxies send. Not with a URL parser: it would resolve the dots in
 * a key.
 */
function originForm(sent: string): string {
  const rest = /^https?:\/\/[^/?]*(.*)$/i.exec(sent)?.[1]
  if (rest === undefined) return sent
  return rest.startsWith('/') ? rest : `/${rest}`
}

/** Decodes the key at the end of a path. It may contain slashes, encoded or not. */
export function keyOf(encoded: string): string {
  const key = decoded(encoded)
  if (key === '') throw refuse(400, 'empty-key', 'the key is empty')
  const bytes = Buffer.byteLength(key)
  if (bytes > MAX_NAME_BYTES) {
    throw refuse(413, 'key-too-large', `the key has ${bytes} bytes: at most ${MAX_NAME_BYTES}`)
  }
  return key
}

/** Decodes the server id at the end of a path. */
export function nameOf(encoded: string): string {
  const name = decoded(encoded)
  if (name !== '') return name
  throw refuse(400, 'empty-id', 'the server id is empty')
}

function decoded(text: string): string {
  if (!text.includes('%')) return text
  try {
    return decodeURIComponent(text)
  } catch {
    throw refuse(400, 'bad-encoding', `"${text}" is not percent-encoded UTF-8`)
  }
}
