import { timingSafeEqual } from 'node:crypto'
import { ROLES, type Right, type Role } from './rights.ts'
import { hashToken } from './tokens.ts'

/** One line of an access file: a token or a certificate, and its rights. */
export interface Entry extends Right {
  /** Hash of the token. */
  readonly hash?: Buffer
  /** Name in the client certificate. */
  readonly certificate?: string
}

export interface AccessList {
  readonly entries: readonly Entry[]
  /** Errors of the invalid lines. */
  readonly faults: readonly string[]
  /** Valid lines that grant less than they say. */
  readonly warnings?: readonly string[]
}

export const NOBODY: AccessList = { entries: [], faults: [] }

/**
 * Parses lines such as `write sha256:… prefix=shop/  # note`. Invalid lines grant nothing, and the
 * others stay valid.
 */
export function parseAccessList(text: string): AccessList {
  const lines = text.split(/\r\n?|\n/).map((line) => line.replace(/(^|\s)#.*$/, '').trim())
  const read = lines.map((line, i) => (line === '' ? undefined : parseEntry(line, i + 1)))
  return {
    entries: read
      .filter((it) => typeof it === 'object')
      .map((it) => (isLimitedAdmin(it) ? { ...it, role: 'write' } : it)),
    faults: read.filter((it) => typeof it === 'string'),
    warnings: read.flatMap((it, i) =>
      typeof it === 'object' && isLimitedAdmin(it)
        ? `line ${i + 1} counts as "write", because an admin reaches all keys: change its role, or remove its prefix`
        : [],
    ),
  }
}

/** Backups, logs and new members would give such an admin the keys outside its prefix. */
const isLimitedAdmin = ({ role, prefix }: Right): boolean =>
  role === 'admin' && prefix !== undefined

const FORM = /^(\w+)\s+(?:sha256:([0-9a-f]{64})|certificate:(\S+))(?:\s+prefix=(\S+))?$/i

function parseEntry(line: string, number: number): Entry | string {
  const [, word = '', hash, certificate, prefix] = FORM.exec(line) ?? []
  const role = ROLES.find((it) => it === word.toLowerCase())
  if (role === undefined) {
    return `line ${number} is ignored: expected "ROLE sha256:HASH", as 'rxraft token create' writes it, with ${ROLES.join(', ')} as ROLE`
  }
  try {
    return {
      role,
      ...(hash !== undefined && { hash: Buffer.from(hash, 'hex') }),
      ...(certificate !== undefined && { certificate: decodeURIComponent(certificate) }),
      ...(prefix !== undefined && { prefix: decodeURIComponent(prefix) }),
    }
  } catch {
    return `line ${number} is ignored: its name or prefix is not percent-encoded UTF-8`
  }
}

/** Formats the line for a new token. */
export function formatEntry(token: string, { role, prefix = '' }: Right, note = ''): string {
  const only = prefix === '' ? '' : ` prefix=${encodeURIComponent(prefix).replaceAll('%2F', '/')}`
  const words = note === '' ? '' : `  # ${note.replace(/\s+/g, ' ')}`
  return `${role} sha256:${hashToken(token).toString('hex')}${only}${words}`
}

/**
 * Rights of a token. Compares all hashes in constant time, so that the duration reveals nothing.
 */
export function rightOfToken({ entries }: AccessList, token: string): Right | undefined {
  const given = hashToken(token)
  const found = entries.filter(({ hash }) => hash !== undefined && timingSafeEqual(hash, given))
  return found[0]
}

export const rightOfCertificate = ({ entries }: AccessList, name: string): Right | undefined =>
  entries.find(({ certificate }) => certificate === name)

export function parseRole(text: string): Role {
  const role = ROLES.find((it) => it === text.trim().toLowerCase())
  if (role !== undefined) return role
  throw new Error(`"${text}" should be ${ROLES.join(' or ')}`)
}
