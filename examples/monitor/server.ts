import { buildSync } from 'esbuild'
import express from 'express'
import { admin } from 'rxraft/admin'
import { serveWebSockets, tokenOf } from 'rxraft/client/websocket'
import { coordinate, type Job } from 'rxraft/coordination'
import { replica } from 'rxraft/replica'
import { machine, type Monitor } from './machine.ts'

const { DATA = 'data', PEERS, LISTEN, SECRET, BOOTSTRAP_UNTIL, RXRAFT_TOKEN, USERS } = process.env
const { PORT = 3501, TARGETS = '' } = process.env
const isTarget = (url: string) =>
  URL.canParse(url) && TARGETS.split(',').includes(new URL(url).origin)
// Your login goes here. This stand-in has a fixed token for each user.
const userOf = (token?: string) => (token && new URLSearchParams(USERS).get(token)) || undefined
// Replaces the user that a page has sent. Returns false if the token has none, as after a logout.
const setUser = (sent: { user: unknown }, token?: string) => Boolean((sent.user = userOf(token)))
const place = { directory: DATA, discover: PEERS, listen: LISTEN, secret: SECRET }
const bootstrap = { until: BOOTSTRAP_UNTIL }
const node = await replica({ machine, ...place, bootstrap, handleSignals: true, pureQueries: true })

async function statusOf(url: string, due: Date): Promise<string> {
  if (!isTarget(url)) return 'no longer allowed'
  const headers = { 'x-check-due': due.toISOString() }
  const signal = AbortSignal.timeout(5000)
  const { ok, status } = await fetch(url, { method: 'HEAD', redirect: 'manual', headers, signal })
  return ok ? 'up' : `down (${status})`
}

async function check({ value, due }: Job<Monitor>) {
  const status = await statusOf(value.url, due!).catch(() => 'down (no answer)')
  await node.apply({ type: 'record', ...value, due: due!, status })
}
coordinate(node).queue<Monitor>('checks').work(check, { concurrency: 20 }).subscribe()

const bundling = { entryPoints: ['page.js'], bundle: true }
const script = buildSync({ ...bundling, write: false, logLevel: 'error' }).outputFiles[0]!.text
const server = express()
  .get('/', (_, response) => response.sendFile('page.html', { root: '.' }))
  .get('/page.js', (_, response) => response.type('js').send(script))
  .use('/raft', admin(node, { token: RXRAFT_TOKEN }))
  .listen(Number(PORT), '127.0.0.1')
node.onStop(() => server.close())

serveWebSockets(node, {
  cluster: 'monitor',
  server,
  checkRequest(request) {
    const user = userOf(tokenOf(request))
    return user === undefined ? 'log in first' : { user }
  },
  // A page may do only this, and only in the name of its token's user.
  allow: {
    query: (query, { token }) => 'type' in query && query.type === 'list' && setUser(query, token),
    command(command, { token }) {
      if (!('type' in command) || !setUser(command, token)) return false
      if (command.type === 'save') return isTarget(command.url) || 'this host is not allowed'
      return command.type === 'delete'
    },
  },
}).subscribe()
