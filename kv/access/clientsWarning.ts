import type { ServeOptions } from '../serveOptions.ts'

/** Names the clients to which the access file does not apply. `undefined` if there are none. */
export function clientsWarning({
  accessFile,
  clients,
  clientsSecret,
  tls,
}: Pick<ServeOptions, 'accessFile' | 'clients' | 'clientsSecret' | 'tls'>): string | undefined {
  if (accessFile === undefined) return undefined
  const rights = 'may read and write all keys and jobs'
  const remedy =
    'To limit a client, give it a token, and let it connect to /clients of the HTTP port'
  if (clients === undefined) {
    if (clientsSecret === undefined) return undefined
    return `option '--clients-secret-file' bypasses '--access-file': every client with that secret ${rights}. ${remedy}`
  }
  const withoutSecret = tls
    ? "every client with a certificate of '--tls-ca'"
    : 'every process on this machine'
  const who =
    clientsSecret === undefined ? withoutSecret : "every client with '--clients-secret-file'"
  return `option '--clients' opens a port that does not obey '--access-file': ${who} ${rights}. ${remedy}`
}
