import type { Members, NodeId } from 'rxraft'

/** A socket address: `HOST:PORT`, with an IPv6 host in brackets. */
export interface Address {
  readonly host: string
  readonly port: number
}

/** Where the peers and the clients of a server connect to it. */
export interface MemberAddresses {
  /** `HOST:PORT`, for peers. */
  readonly peer: string
  /** URL of the HTTP API, such as `http://127.0.0.1:8001`. */
  readonly http: string
  /** `HOST:PORT` for clients that use `rxraft/kv`. Missing if the server has no such port. */
  readonly clients?: string
}

/** One server of the cluster. */
export interface Member extends MemberAddresses {
  readonly id: NodeId
  /** A witness votes and keeps no data. */
  readonly isWitness?: boolean
}

/** Servers of `rxraft demo`. The command line asks them if you name no other servers. */
export const DEMO_MEMBERS: readonly Member[] = [
  { id: 'a', peer: '127.0.0.1:7001', http: 'http://127.0.0.1:8001' },
  { id: 'b', peer: '127.0.0.1:7002', http: 'http://127.0.0.1:8002' },
  { id: 'c', peer: '127.0.0.1:7003', http: 'http://127.0.0.1:8003' },
]

/** Throws an `Error` that says what is wrong with the text. */
export function parseAddress(text: string): Address {
  const typed = text.trim()
  const [, host, port] = /^(\[[0-9a-f:.]+\]|[^\s:/,]+):(\d{1,5})$/i.exec(typed) ?? []
  if (host === undefined || Number(port) < 1 || Number(port) > 65_535) {
    throw new Error(`"${text}" ${faultIn(typed)}`)
  }
  return { host: host.replace(/^\[|\]$/g, ''), port: Number(port) }
}

function faultIn(address: string): string {
  if (/^:\d+$/.test(address)) {
    return `has no host: use 127.0.0.1${address} for this machine only, or 0.0.0.0${address} for all networks`
  }
  if (/^[^\s:/,]+$/.test(address)) return `should be HOST:PORT, such as ${address}:7001`
  if (/^[^\s:/,]+:\d+$/.test(address)) return 'should have a port from 1 to 65535'
  if (/^[0-9a-f:.]*:[0-9a-f:.]*:\d+$/i.test(address)) {
    return 'should have its IPv6 host in brackets, such as [::1]:7001'
  }
  return 'should be HOST:PORT, such as 127.0.0.1:7001'
}

export const formatAddress = ({ host, port }: Address): string =>
  host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`

/**
 * Parses `ID=HOST:PORT,http://HOST:PORT`, optionally followed by `,tcp://HOST:PORT` and `,witness`.
 */
export function parseMember(text: string): Member {
  const [, id, addresses, witness] =
    /^\s*([^=,\s]+)\s*=\s*(.+?)(\s*,\s*witness)?\s*$/.exec(text) ?? []
  if (id === undefined || addresses === undefined) {
    throw new Error(`"${text}" should be ID=HOST:PORT,http://HOST:PORT`)
  }
  return {
    id,
    ...parseMemberAddresses(addresses),
    ...(witness !== undefined && { isWitness: true }),
  }
}

/**
 * Parses `HOST:PORT,http://HOST:PORT`, optionally followed by `,tcp://HOST:PORT`. Spaces may
 * replace the commas.
 */
export function parseMemberAddresses(text: string): MemberAddresses {
  const [, peer, http, clients] =
    /^([^,\s]+)[,\s]+([^,\s]+)(?:[,\s]+tcp:\/\/([^,\s]+))?$/i.exec(text.trim()) ?? []
  if (peer === undefined || http === undefined) {
    throw new Error(`"${text}" should be HOST:PORT,http://HOST:PORT`)
  }
  return {
    peer: formatAddress(parseAddress(peer)),
    http: parseUrl(http),
    ...(clients !== undefined && { clients: formatAddress(parseAddress(clients)) }),
  }
}

/** Formats the addresses as the cluster's configuration stores them. */
export const formatMemberAddresses = ({ peer, http, clients }: MemberAddresses): string =>
  `${peer} ${http}${clients === undefined ? '' : ` tcp://${clients}`}`

/** Formats the addresses as users type them. */
export const displayMemberAddresses = (addresses: MemberAddresses): string =>
  formatMemberAddresses(addresses).replaceAll(' ', ',')

/** Addresses of a member. `undefined` if the configuration has none. */
export function memberAddressesOf({ addresses }: Members, id: NodeId): MemberAddresses | undefined {
  try {
    return parseMemberAddresses(addresses[id] ?? '')
  } catch {
    return undefined
  }
}

/** Parses `http://HOST:PORT`, `https://HOST:PORT` or `HOST:PORT`. */
function parseUrl(text: string): string {
  const [, scheme = 'http', rest = ''] = /^(?:(https?):\/\/)?(.*?)\/?$/i.exec(text.trim()) ?? []
  return `${scheme.toLowerCase()}://${formatAddress(parseAddress(rest))}`
}

/**
 * Parses the address of a server to ask. Also accepts `:PORT` for this machine, and a URL without a
 * port.
 */
function parseServerToAsk(text: string): string {
  const typed = text.trim().replace(/\/$/, '')
  const [, scheme] = /^(https?):\/\/[^\s:/,]+$/i.exec(typed) ?? []
  if (scheme !== undefined) return parseUrl(`${typed}:${/s$/i.test(scheme) ? 443 : 80}`)
  return parseUrl(typed.replace(/^(https?:\/\/)?:/i, (_, before = '') => `${before}127.0.0.1:`))
}

/** Parses a list of servers, separated by commas or spaces. Each may have a path. */
export function parseContacts(text: string): string[] {
  const typed = text.split(/[\s,]+/).filter((part) => part !== '')
  if (typed.length === 0)
    throw new Error('no server given: expected an address such as 127.0.0.1:8001')
  return typed.map((url) => {
    const [, server = url, path = ''] = /^((?:https?:\/\/)?[^/]*[^/:])(\/[^?#]*)$/i.exec(url) ?? []
    return parseServerToAsk(server) + new URL(`http://host${path}`).pathname.replace(/\/+$/, '')
  })
}
