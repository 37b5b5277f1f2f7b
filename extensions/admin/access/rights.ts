import type { Target } from '../http/requests.ts'
import { keyOf } from '../http/requests.ts'

/**
 * Each role includes the ones before it. `read` and `write` concern keys, `admin` also members and
 * snapshots.
 */
export const ROLES = ['read', 'write', 'admin'] as const

export type Role = (typeof ROLES)[number]

/** The rights of a client. */
export interface Right {
  readonly role: Role
  /** Only keys with this prefix. Default: all keys. */
  readonly prefix?: string
}

/** What a request requires: a role, and the common prefix of the keys that it concerns. */
export interface Need {
  readonly role: Role
  readonly keys?: string
}

export const isAllowed = ({ role, prefix = '' }: Right, need: Need): boolean =>
  ROLES.indexOf(role) >= ROLES.indexOf(need.role) && (need.keys ?? prefix).startsWith(prefix)

/**
 * No rights needed: supervisors and load balancers have no token, and the dashboard asks for one. Its
 * files contain nothing about the cluster.
 */
const PUBLIC = /^\/(healthz|readyz|ui|ui\/.*)?$/

/** `/clients` opens a WebSocket, on which each command is checked. */
const READABLE = [
  '/status',
  '/metrics',
  '/members',
  '/consumers',
  '/clients',
  '/access',
  '/overview',
  '/overview/own',
]

const OF_QUEUES = [
  '/jobs',
  '/jobs/retry',
  '/jobs/retry-all',
  '/jobs/remove-all',
  '/schedules',
  '/schedules/run',
]

/**
 * Rights that a request requires. `undefined` if everybody may send it. An unknown path requires
 * `admin`.
 */
export function needOf(method: string, { path, params }: Target): Need | undefined {
  if (PUBLIC.test(path)) return undefined
  const isRead = method === 'GET' || method === 'HEAD'
  if (path.startsWith('/kv/')) {
    return { role: isRead ? 'read' : 'write', keys: keyOf(path.slice('/kv/'.length)) }
  }
  if (OF_QUEUES.includes(path)) {
    return { role: isRead ? 'read' : 'write', keys: params.get('queue') ?? '' }
  }
  if (!isRead) return { role: 'admin' }
  if (path === '/coordination') {
    // Without a prefix, the response has only the names that the client may read.
    const keys = params.get('prefix')
    return { role: 'read', ...(keys && { keys }) }
  }
  if (path === '/kv' || path === '/watch') return { role: 'read', keys: params.get('prefix') ?? '' }
  return { role: READABLE.includes(path) ? 'read' : 'admin' }
}

/** Says which right is missing. `undefined` if the request is allowed. */
export function missingRight(right: Right, need: Need): string | undefined {
  if (isAllowed(right, need)) return undefined
  const needed = formatRight({ role: need.role, ...(need.keys && { prefix: need.keys }) })
  return `this requires ${needed}, but you have ${formatRight(right)}`
}

const formatRight = ({ role, prefix = '' }: Right): string =>
  prefix === '' ? `"${role}"` : `"${role}" for keys that begin with ${JSON.stringify(prefix)}`
