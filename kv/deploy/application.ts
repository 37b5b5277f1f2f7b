#!/usr/bin/env node
// A replicated counter that runs with the other files of this folder, in place of `rxraft serve`.
// `POST /count` asks for no token. Set RXRAFT_TOKEN for the dashboard, metrics and backups.
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { messageOf } from 'rxraft'
import { admin } from 'rxraft/admin'
import { replica } from 'rxraft/replica'

function setting(name: string): string {
  const value = process.env[`RXRAFT_${name}`]
  if (!value) throw new Error(`RXRAFT_${name} is missing`)
  return value
}

const node = await replica({
  machine: { initial: 0, apply: (sum: number, by: number) => [sum + by, sum + by] as const },
  directory: setting('DATA'),
  discover: setting('DISCOVER'),
  listen: setting('LISTEN'),
  voters: Number(setting('VOTERS')),
  bootstrap: setting('BOOTSTRAP') === 'false' ? false : { until: setting('BOOTSTRAP') },
  secret: [setting('SECRET_FILE'), process.env['RXRAFT_SECOND_SECRET_FILE']].map(
    (path) => path && readFileSync(path, 'utf8').trim(),
  ),
  handleSignals: true,
})
// The log has the reason, and the supervisor starts a new process.
node.role$.subscribe({ error: () => process.exit(1) })

const operate = admin(node, { token: process.env['RXRAFT_TOKEN'] })
const [, host, port] = /^\[?(.*?)]?:(\d+)$/.exec(setting('HTTP')) ?? []
if (port === undefined) throw new Error('RXRAFT_HTTP should be HOST:PORT, such as [::]:8001')
const server = createServer((request, response) => {
  if (request.method !== 'POST' || request.url !== '/count') return operate(request, response)
  node.apply(1).then(
    (sum) => response.end(String(sum)),
    (error: unknown) => response.writeHead(503).end(messageOf(error)),
  )
})
// Without a host, Node.js listens on `::`, and on `0.0.0.0` if the machine has no IPv6.
server.listen(Number(port), host === '::' ? undefined : host)
node.onStop(() => server.close())
