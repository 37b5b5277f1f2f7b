/** The log may have more after the address for peers, such as a URL. */
export function peerAddress(advertised: string): string {
  const end = advertised.search(/[\s,]/)
  return end < 0 ? advertised : advertised.slice(0, end)
}

export const joinAddress = (host: string, port: number): string =>
  host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`

/** Reads `HOST:PORT`, with an IPv6 host in brackets. `undefined` for anything else. */
export function splitAddress(text: unknown): { host: string; port: number } | undefined {
  if (typeof text !== 'string') return undefined
  const [, inner, host = inner, digits] = /^(?:\[([^\]]+)\]|([^\s:/,[\]]+)):(\d+)$/.exec(text) ?? []
  const port = Number(digits)
  return host !== undefined && port >= 1 && port <= 65_535 ? { host, port } : undefined
}
