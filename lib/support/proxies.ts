import { ConfigError } from '../protocol/errors.ts'

type HttpHeaders = Readonly<Record<string, string | readonly string[] | undefined>>

interface HttpRequest {
  readonly headers: HttpHeaders
  readonly socket: { readonly remoteAddress?: string | undefined }
}

/** The values of a header to which each proxy appends its own. */
export const listIn = (header: HttpHeaders[string]): string[] =>
  String(header ?? '')
    .toLowerCase()
    .match(/[^\s,]+/g) ?? []

/** Whether a page asks the server that it came from, directly or through a proxy. Pages cannot forge these headers. */
export function isOwnPage(origin: string, headers: HttpHeaders): boolean {
  if (headers['sec-fetch-site'] === 'same-origin') return true
  if (!URL.canParse(origin)) return false
  const page = new URL(origin)
  // An origin leaves out its default port, which a proxy may name.
  const port = page.protocol === 'https:' ? /:443$/ : /:80$/
  const hosts = [...listIn(headers['host']), ...listIn(headers['x-forwarded-host'])]
  return hosts.some((host) => page.host === host.replace(port, ''))
}

/** Host of `HOST:PORT`, in lower case and without brackets. */
export const hostNameOf = (host: string): string =>
  host
    .toLowerCase()
    .replace(/:\d*$/, '')
    .replace(/^\[|\]$/g, '')
    .replace(/\.$/, '')

/** IP addresses, names without a dot, and ends of names that cannot be registered on the Internet. */
const PRIVATE = /^\d+(\.\d+){3}$|:|^[^.]*$|\.(localhost|local|internal|lan)$|(^|\.)home\.arpa$/

/** Whether no stranger can have let this name lead here (DNS rebinding). */
export const isPrivateName = (name: string): boolean => PRIVATE.test(name)

/** What a server believes of its proxies. */
export interface Proxies {
  /** Whether the request comes from a proxy that `trustProxy` names. */
  readonly isNamed: (request: HttpRequest) => boolean
  /**
   * The address to which limits apply. `undefined` if a proxy does not tell it. Every program on this machine may
   * be a proxy.
   */
  readonly visitorOf: (request: HttpRequest) => string | undefined
}

/** Reads the option `trustProxy`. Throws `ConfigError`. */
export function trustedProxies(trustProxy: boolean | readonly string[] = false): Proxies {
  const isListed = inSubnets(typeof trustProxy === 'boolean' ? [] : trustProxy)
  const isLocal = inSubnets(['127.0.0.0/8', '::1'])
  const isNamed = ({ socket }: HttpRequest) => trustProxy === true || isListed(socket.remoteAddress)
  return {
    isNamed,
    visitorOf: (request) => {
      const { remoteAddress } = request.socket
      if (!isNamed(request) && !isLocal(remoteAddress)) return remoteAddress
      // A visitor can write anything before what the first proxy appends.
      const hops = listIn(request.headers['x-forwarded-for']).map(withoutPort)
      while (hops.length > 1 && isListed(hops.at(-1))) hops.pop()
      return familyOf(hops.at(-1)) && hops.at(-1)
    },
  }
}

const withoutPort = (hop: string): string =>
  hop.replace(/^\[(.*)\](?::\d+)?$|^([\d.]+):\d+$/, '$1$2')

/** Browsers load this file too, so it imports nothing of Node.js. */
const net = () => process.getBuiltinModule('node:net')

const familyOf = (address = '') =>
  net().isIPv4(address) ? 'ipv4' : net().isIPv6(address) ? 'ipv6' : undefined

function inSubnets(subnets: readonly string[]): (address?: string) => boolean {
  const expected = "true, or a list of IP addresses and subnets, such as ['10.0.0.0/8']"
  if (!Array.isArray(subnets)) throw new ConfigError('trustProxy', subnets, expected)
  if (subnets.length === 0) return () => false
  const list = new (net().BlockList)()
  for (const subnet of subnets) {
    const [, address = '', bits] = /^([^/]+)(?:\/(\d+))?$/.exec(String(subnet)) ?? []
    const family = familyOf(address)
    const most = family === 'ipv4' ? 32 : 128
    if (!family || Number(bits) > most) throw new ConfigError('trustProxy', subnet, expected)
    list.addSubnet(address, Number(bits ?? most), family)
  }
  return (address = '') => {
    const plain = address.replace(/^::ffff:(?=\d+\.)/, '')
    const family = familyOf(plain)
    return family !== undefined && list.check(plain, family)
  }
}
