import { messageOf } from 'rxraft'
import type { Credentials } from '../../extensions/admin/access/credentials.ts'
import {
  addressVia,
  clusterStatus,
  withRelayed,
  type ServerStatus,
} from '../../extensions/admin/httpClient/clusterStatus.ts'
import { HttpError, send } from '../../extensions/admin/httpClient/httpRequest.ts'

/** A file of `rxraft debug`, or why it is missing. */
export type DebugFile = { readonly name: string } & (
  { readonly bytes: Uint8Array } | { readonly error: string }
)

/** Milliseconds that a server has to respond, besides those of the trace. */
const TIMEOUT = 5_000

/** Asks these servers, and all other members of their cluster, at the same time. */
export async function debugFiles(
  servers: readonly string[],
  seconds: number,
  credentials?: Credentials,
): Promise<DebugFile[]> {
  const all = await findServers(servers, credentials)
  return (await Promise.all(all.map((found) => filesOf(found, seconds, credentials)))).flat()
}

/** Prefers the given addresses: those of the members may work only inside their network. */
async function findServers(
  servers: readonly string[],
  credentials?: Credentials,
): Promise<ServerStatus[]> {
  const given = await withRelayed(await clusterStatus(servers, credentials, TIMEOUT), credentials)
  const others = given
    .flatMap(({ status }) => status?.members ?? [])
    .filter(({ id }) => given.every(({ status }) => status?.id !== id))
    .flatMap(({ http }) => (http === undefined || servers.includes(http) ? [] : [http]))
  const all = [...given, ...(await clusterStatus([...new Set(others)], credentials, TIMEOUT))]
  return [...new Map(all.map((found) => [found.status?.id ?? found.server, found])).values()]
}

async function filesOf(
  { server, status, error = '' }: ServerStatus,
  seconds: number,
  credentials?: Credentials,
): Promise<DebugFile[]> {
  if (status === undefined) return [{ name: server, error }]
  // An id such as `../a` must not name another folder.
  const folder = encodeURIComponent(status.id).replace(/^\./, '%2E')
  const download = async (file: string, path: string): Promise<DebugFile> => {
    const name = `${folder}/${file}`
    try {
      const response = await send(
        status.relays ? addressVia(server, status.id) : server,
        { method: 'GET', path },
        TIMEOUT + seconds * 1000,
        credentials,
      )
      if (response.status !== 200) throw new HttpError(response)
      return { name, bytes: response.body }
    } catch (error) {
      return { name, error: messageOf(error) }
    }
  }
  return Promise.all([
    download('status.json', '/status'),
    download('metrics.txt', '/metrics'),
    download('config.json', '/debug/config'),
    download('log.jsonl', '/debug/log'),
    download('trace.jsonl', `/debug/trace?seconds=${seconds}`),
  ])
}
