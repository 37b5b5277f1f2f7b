#!/usr/bin/env node
// A replicated counter that runs with the other files of this folder, in place of `rxraft serve`.
// Its HTTP port asks for no token.
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { firstValueFrom, shareReplay } from 'rxjs'
import { messageOf, raft } from 'rxraft'
import { metrics, PROMETHEUS_TYPE, prometheusText } from 'rxraft/metrics'
import { file } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'

type Config = Readonly<Record<string, string | boolean | readonly string[]>>

const path = process.env['RXRAFT_CONFIG']
const config = (path === undefined ? {} : JSON.parse(readFileSync(path, 'utf8'))) as Config

function setting(name: string, fallback?: string): string {
  const variable = `RXRAFT_${name.replaceAll('-', '_').toUpperCase()}`
  const value = process.env[variable] ?? config[name] ?? fallback
  if (value === undefined) throw new Error(`${variable} is missing`)
  return [value].flat().join(' ')
}

const id = setting('id')
const data = setting('data')
if (setting('existing', 'false') === 'true' && !existsSync(data)) {
  throw new Error(`${data} is missing: replace ${id} by a server with a new id`)
}

const members = setting('member').matchAll(/(\S+)=([^,\s]+)/g)
const peers = Object.fromEntries([...members].map(([, id, address]) => [id!, address!]))
const secret = readFileSync(setting('secret-file'), 'utf8').trim()
const node = raft({
  id,
  members: Object.keys(peers),
  machine: { initial: 0, apply: (sum: number, by: number) => [sum + by, sum + by] as const },
  storage: file(data),
  transport: tcp({ id, cluster: 'counter', listen: setting('listen'), peers, secret }),
})

// Without an error callback, a node that fails ends the process, and the supervisor restarts it.
const metrics$ = metrics(node).pipe(shareReplay({ bufferSize: 1, refCount: true }))
metrics$.subscribe()

async function respond({ method, url }: IncomingMessage, response: ServerResponse) {
  switch (`${method} ${url}`) {
    case 'POST /count':
      return response.end(String(await node.apply(1)))
    case 'GET /healthz':
      return response.end()
    case 'GET /readyz': {
      const { leader, isCaughtUp } = await firstValueFrom(node.status$)
      return response.writeHead(leader !== undefined && isCaughtUp ? 200 : 503).end()
    }
    case 'GET /metrics': {
      const text = prometheusText(await firstValueFrom(metrics$))
      return response.writeHead(200, { 'content-type': PROMETHEUS_TYPE }).end(text)
    }
    default:
      return response.writeHead(404).end()
  }
}

const running = node.connect()
const [host, port] = setting('http').split(':')
const server = createServer((request, response) => {
  respond(request, response).catch((error: unknown) =>
    response.writeHead(503).end(messageOf(error)),
  )
}).listen(Number(port), host)

await once(process, 'SIGTERM')
server.close()
// Spares the clients an election. It fails at a follower, which has nothing to transfer.
await firstValueFrom(node.transfer()).catch(() => undefined)
running.unsubscribe()
