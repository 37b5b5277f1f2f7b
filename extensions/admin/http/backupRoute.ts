import { pipeline } from 'node:stream/promises'
import type { BackupOptions } from 'rxraft'
import type { AnyNode } from '../anyNode.ts'
import { queryOptionsOf } from './parameters.ts'
import { unavailable } from './replies.ts'
import type { RequestContext } from './requestContext.ts'
import { routesOf, type Routes } from './routes.ts'

export interface BackupServices extends Pick<BackupOptions, 'store'> {
  readonly node: AnyNode
}

/** Backups that may run at a time. Each keeps an old state in memory. */
const MAX_BACKUPS = 8

export function backupRoutes(services: BackupServices): Routes {
  let running = 0
  const limited = (_: unknown, call: RequestContext) => {
    if (running >= MAX_BACKUPS)
      return unavailable('overloaded', `${running} backups are under way: try again later`)
    running++
    return backup(services, call).finally(() => running--)
  }
  return routesOf(services, { '/backup': { GET: limited } })
}

/** Milliseconds after which a client that reads nothing is dropped: it keeps an old state in memory. */
const STALL_TIMEOUT = 60_000

/** Streams the state of one moment, while writes go on. */
async function backup(
  { node, store }: BackupServices,
  { request, response, params }: RequestContext,
): Promise<undefined> {
  const closed = new AbortController()
  response.once('close', () => closed.abort())
  const options = { ...queryOptionsOf(params), signal: closed.signal, ...(store && { store }) }
  const chunks = node.backup(options)[Symbol.asyncIterator]()
  // Until the first chunk, an error can still become the status of the response.
  const first = await chunks.next()
  async function* all(): AsyncGenerator<Uint8Array> {
    for (let next = first; !next.done; next = await chunks.next()) yield next.value
  }
  response.writeHead(200, {
    'content-type': 'application/octet-stream',
    'cache-control': 'no-store',
  })
  response.setTimeout(STALL_TIMEOUT, () => response.destroy())
  // After an error the client lacks the last checksum, so it knows.
  await pipeline(request.method === 'HEAD' ? [] : all(), response).catch(() => undefined)
  await chunks.return?.()
}
