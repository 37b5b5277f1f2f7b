import { ConfigError } from 'rxraft'
import { optionCheck } from 'rxraft/internal'

/** Options of {@link admin}. */
export interface AdminOptions {
  /**
   * Gives all rights: 16 characters or more, the same on every server. A list lets you replace it
   * without a gap. Default: none. Without any token, only `/healthz` and `/readyz` answer.
   */
  readonly token?: string | readonly string[] | undefined
  /** Lets Prometheus and viewers read status, metrics and jobs, but no backup. Default: none. */
  readonly readToken?: string | readonly string[] | undefined
  /** The path to serve under, such as `/raft`, if no framework removes it. Default: none. */
  readonly prefix?: string
  /** Where to measure disk space. Default: the directory of the storage `file`. */
  readonly directory?: string
  /** Has an effect only on a node. */
  readonly strict?: boolean
}

const checkNames = optionCheck(
  { admin: 'token readToken prefix directory strict' },
  { secret: 'token', password: 'token', path: 'prefix', basePath: 'prefix' },
)

export function checkOptions(options: AdminOptions): void {
  checkNames('admin', options)
  const { prefix = '', directory = '.' } = options
  if (typeof prefix !== 'string' || !/^(\/[^?#]*)?$/.test(prefix))
    throw new ConfigError('prefix', prefix, "a path such as '/raft'")
  if (typeof directory !== 'string') throw new ConfigError('directory', directory, 'a path')
}
