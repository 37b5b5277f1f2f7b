// All recipes in one application, beside a machine of its own. See docs/guide/recipes.md.
import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { promisify } from 'node:util'
import express, { type Request } from 'express'
import { rateLimit } from 'express-rate-limit'
import session from 'express-session'
import { Keyv } from 'keyv'
import cron from 'node-cron'
import { combine, defineMachine, partsOf } from 'rxraft'
import { admin } from 'rxraft/admin'
import { replica } from 'rxraft/replica'
import { Table } from 'rxraft/table'
import { Server } from 'socket.io'
import { cronCoordinator } from './cronCoordinator.ts'
import { expiring } from './expiring.ts'
import { keyvStore } from './keyvStore.ts'
import { limitStore } from './limitStore.ts'
import { liveRows, sendEvents } from './liveRows.ts'
import { SessionStore } from './sessionStore.ts'
import { broadcasts, socketAdapter } from './socketAdapter.ts'
import { guardSockets } from './socketGuard.ts'
import { endSocketsAtLogout } from './socketLogout.ts'

// eslint-disable-next-line no-restricted-syntax -- express-session has no other way to type its data.
declare module 'express-session' {
  interface SessionData {
    user: string
  }
}

const { PORT = 3000, DATA = 'data', DISCOVER, LISTEN, SECRET, CRON = '0 3 * * *' } = process.env
const { COOKIE_SECRET, PASSWORD } = process.env
if (!COOKIE_SECRET || !PASSWORD) throw new Error('set COOKIE_SECRET and PASSWORD')

const scores = defineMachine({
  initial: Table.empty<string, { points: number }>(),
  commands: {
    score(teams, { team }: { team: string }) {
      const points = (teams.get(team)?.points ?? 0) + 1
      return [teams.with(team, { points }), points]
    },
  },
})

const place = { directory: DATA, discover: DISCOVER, listen: LISTEN, secret: SECRET }
const bootstrap = { until: process.env.BOOTSTRAP_UNTIL }
const machine = combine({ scores, expiring, broadcasts })
const node = await replica({ machine, ...place, bootstrap, handleSignals: true, pureQueries: true })
const parts = partsOf(node, machine)
node.role$.subscribe({ error: () => process.exit(1) })

const app = express()
const server = createServer(app)
app.use(admin(node, { prefix: '/raft' }))
app.use(express.json())

// A live page
const page = readFileSync(new URL('live.html', import.meta.url), 'utf8')
const watch = liveRows(node, parts.scores.state$)
app.get('/', (_, response) => response.send(page))
app.get('/scores/:team', (request, response) => sendEvents(response, watch(request.params.team)))
app.post('/scores/:team', async ({ params: { team } }, response) => {
  response.json(await parts.scores.apply({ type: 'score', team }))
})

// Sessions
const store = new SessionStore(parts.expiring)
const sessions = session({
  store,
  secret: COOKIE_SECRET,
  cookie: { maxAge: 86_400_000, sameSite: 'lax', secure: 'auto' },
  resave: false,
  saveUninitialized: false,
})
app.use(sessions)
app.get('/me', (request, response) => response.json(request.session.user ?? null))
app.post('/logout', async ({ session }, response) => {
  await promisify(session.destroy.bind(session))()
  response.end()
})

// A limit on failed logins
const limiter = rateLimit({
  store: limitStore(parts.expiring, 'login'),
  windowMs: 900_000,
  limit: 5,
  skipSuccessfulRequests: true,
  requestWasSuccessful: (_, response) => response.statusCode !== 401,
  standardHeaders: true,
})
// Express catches what an async handler throws, but not what a callback throws.
app.post('/login', limiter, async (request, response) => {
  const { user, password } = (request.body ?? {}) as Record<string, unknown>
  if (typeof user !== 'string' || password !== PASSWORD) return void response.sendStatus(401)
  await promisify(request.session.regenerate.bind(request.session))()
  request.session.user = user
  await promisify(request.session.save.bind(request.session))()
  response.end()
})

// Invitations that expire
app.post('/invitations/:team', async ({ params: { team } }, response) => {
  const code = randomUUID()
  const key = ['invitation', code]
  await parts.expiring.apply({ type: 'set', key, value: { team }, ttl: 600_000 })
  response.json(code)
})
app.get('/invitations/:code', async ({ params: { code } }, response) => {
  const key = ['invitation', code]
  const row = await parts.expiring.read({ type: 'get', key, now: Date.now() })
  response.json(row?.value ?? null)
})

// A cache
const cache = new Keyv({ store: keyvStore(parts.expiring), ttl: 600_000, throwOnErrors: true })
app.get('/notes/:name', async (request, response) => {
  response.json((await cache.get(request.params.name)) ?? null)
})
app.put('/notes/:name', async (request, response) => {
  response.json(await cache.set(request.params.name, request.body))
})

// A chat
const io = new Server(server, { transports: ['websocket'] })
io.adapter(socketAdapter(parts.broadcasts))
guardSockets(io)
io.engine.use(sessions)
endSocketsAtLogout(io, store)
io.on('connection', (socket) => {
  const user = (socket.request as Request).session.user ?? 'guest'
  const room = `room:${String(socket.handshake.query.room)}`
  void socket.join(room)
  socket.on('say', (text: unknown) => {
    // A client that sends only its callback would make this a broadcast with an acknowledgement.
    if (typeof text !== 'function') io.to(room).emit('said', user, text)
  })
})

// A nightly job
const report = ({ date }: { date: Date }) => console.log(`report for ${date.toISOString()}`)
cron.setRunCoordinator(cronCoordinator(parts.expiring))
cron.schedule(CRON, report, { name: 'report', distributed: true, timezone: 'UTC' })
node.onStop(() => cron.shutdown(15_000))

// The stop
node.onStop(() => server.close())
node.onStop(() => io.close())
server.on('upgrade', (_, socket) => {
  const task = node.onStop(() => void socket.destroy())
  socket.on('close', () => task.unsubscribe())
})

server.listen(PORT)
