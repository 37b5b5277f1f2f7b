import { Option } from 'commander'
import { ConfigError } from 'rxraft'
import { encrypted } from 'rxraft/archive'
import { formatConfigError } from '../../flags.ts'
import type { ServeOptions } from '../../serveOptions.ts'
import { parseDuration, parseWith, repeatable } from '../../../cli/optionParsers.ts'
import { targetAt } from '../../../cli/targets.ts'
import type { Fail } from './serveSecurity.ts'

export interface ArchiveFlags {
  readonly archive?: string
  readonly archivePublicKey?: readonly string[]
  readonly archiveEvery?: number
  readonly archiveKeep?: number
}

export const archiveOptions = (): Option[] => [
  new Option(
    '--archive <target>',
    'keep backups in this directory, which all servers share, or in s3://BUCKET/PREFIX',
  ),
  // Commander would print a value that its parser refuses, and this may be a secret key by mistake.
  new Option(
    '--archive-public-key <key>',
    'encrypt them for this public key of age; repeat it for each one',
  ).argParser(repeatable((text) => text)),
  new Option(
    '--archive-every <time>',
    'time from one backup to the next, such as 30m; default: 1h',
  ).argParser(parseWith(parseDuration)),
  new Option(
    '--archive-keep <time>',
    'how far back a restore can go, such as 30d, or forever; default: 7d',
  ).argParser(parseWith((text) => (text === 'forever' ? Infinity : parseDuration(text)))),
]

export function toArchiveOptions(flags: ArchiveFlags, fail: Fail): Pick<ServeOptions, 'archive'> {
  const { archive, archivePublicKey, archiveEvery: backupEvery, archiveKeep: keepFor } = flags
  if (archive === undefined)
    return (archivePublicKey ?? backupEvery ?? keepFor) ? fail("option '--archive' is missing") : {}
  try {
    const plain = targetAt(archive)
    const target = archivePublicKey ? encrypted(plain, { publicKey: archivePublicKey }) : plain
    return { archive: { target, backupEvery, keepFor } }
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    if (error.option === 'publicKey') return fail(formatConfigError(error))
    return fail(`option '--archive' is invalid: ${error.message}`)
  }
}

/** Other variables that are empty or unknown are ignored. Here that could store backups in plain text. */
export function ignoredVariable(
  flags: ArchiveFlags,
  warnings: readonly string[],
): string | undefined {
  if (flags.archive === undefined || flags.archivePublicKey !== undefined) return undefined
  if (process.env['RXRAFT_ARCHIVE_PUBLIC_KEY'] !== undefined)
    return 'RXRAFT_ARCHIVE_PUBLIC_KEY is empty: give a key, or remove the variable to store backups in plain text'
  return warnings.some((it) => it.startsWith('RXRAFT_ARCHIVE'))
    ? 'an unknown variable may be meant to encrypt the archive: correct or remove it'
    : undefined
}
