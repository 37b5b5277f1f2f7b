import { ConfigError } from 'rxraft'

/**
 * A place for an archive: a folder, a bucket, or four functions of your own. Keys are paths with `/`, and no key is
 * written twice. An object has a few megabytes at most.
 */
export interface ArchiveTarget {
  /** What logs, errors and metrics call it. It must contain no secret. Default: 'the archive'. */
  readonly name?: string
  /** Milliseconds from one upload of the log to the next. Default: 10,000. `folder` has 1,000. */
  readonly logEvery?: number | undefined
  /** Resolves once the object is durable. Until then, `list` must not show it. */
  put(key: string, bytes: Uint8Array): Promise<unknown>
  /** Rejects if there is no such object. */
  get(key: string): Promise<Uint8Array>
  /** All keys that begin with the prefix, in any order. */
  list(prefix: string): Promise<readonly string[]>
  /** A missing object is no error. */
  delete(key: string): Promise<unknown>
}

export const nameOf = ({ name }: ArchiveTarget): string => name ?? 'the archive'

const FUNCTIONS = ['put', 'get', 'list', 'delete'] as const

/** The error shows only the type, because a URL or an object of options can contain a secret. */
export function checkTarget(call: string, target: ArchiveTarget): void {
  const { logEvery = 1 } = Object(target) as Partial<ArchiveTarget>
  if (!(Number.isFinite(logEvery) && logEvery >= 1))
    throw new ConfigError('logEvery', logEvery, 'a time in ms, at least 1')
  if (FUNCTIONS.every((name) => typeof target?.[name] === 'function')) return
  throw new ConfigError(
    `the type of the target of ${call}`,
    typeof target,
    'folder(path), s3(url), or an object with the functions put, get, list and delete',
  )
}
