// One server of the shop. See README.md.
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import fastify from 'fastify'
import { firstValueFrom } from 'rxjs'
import { CommandFailed } from 'rxraft'
import { admin } from 'rxraft/admin'
import { coordinate } from 'rxraft/coordination'
import { ConstraintViolated } from 'rxraft/machine/sqlite'
import { replica } from 'rxraft/replica'
import { machine, type Mail, type Order } from './machine.ts'

const { DATA = 'data/a', OUTBOX = 'data/outbox', PORT = '3000' } = process.env
const { PEERS, LISTEN, SECRET, RXRAFT_TOKEN } = process.env

const node = await replica({
  machine: machine(join(DATA, 'shop.db')),
  directory: DATA,
  pureQueries: true,
  discover: PEERS,
  listen: LISTEN,
  secret: SECRET,
  // The cluster begins with `rxraft restore`, and never empty.
  bootstrap: false,
  // Migrates as soon as every voter runs the new code.
  autoUpgrade: true,
  // Requests and mails under way end before the process does.
  handleSignals: true,
})

// A job can run twice, so its id names the file.
await mkdir(OUTBOX, { recursive: true })
coordinate(node)
  .queue<Mail>('mails')
  .work(({ id, value: { to, orderId, cents } }) => {
    const text = `To: ${to}\nSubject: Order ${orderId}\n\nWe charge ${(cents / 100).toFixed(2)}.\n`
    return writeFile(join(OUTBOX, `${id}.eml`), text)
  })
  .subscribe()

const object = (properties: object) => ({
  type: 'object',
  properties,
  required: Object.keys(properties),
})
const line = object({ productId: { type: 'integer' }, quantity: { type: 'integer' } })
const schema = {
  params: object({ id: { type: 'string', pattern: '^[\\w-]+$' } }),
  body: object({
    email: { type: 'string', pattern: '^\\S+$' },
    lines: { type: 'array', items: line, minItems: 1 },
  }),
}

interface Route {
  Params: Pick<Order, 'id'>
  Body: Omit<Order, 'id'>
}

const app = fastify()
await app.register(admin(node, { token: RXRAFT_TOKEN }).fastify, { prefix: '/raft' })

app.put<Route>('/orders/:id', { schema }, async ({ params: { id }, body }, reply) => {
  try {
    return await node.apply({ type: 'order', id, email: body.email, lines: body.lines })
  } catch (error) {
    const cause = error instanceof CommandFailed && error.cause
    if (!(cause instanceof ConstraintViolated)) throw error
    return reply.code(409).send({ message: cause.message })
  }
})

app.get<Route>('/orders/:id', async ({ params: { id } }, reply) => {
  return (await firstValueFrom(node.query(id))) ?? reply.callNotFound()
})

// A stop completes the view, so it waits for no browser.
app.get<Route>('/orders/:id/live', ({ params: { id } }, reply) => {
  const { raw } = reply.hijack()
  raw.writeHead(200, { 'content-type': 'text/event-stream', connection: 'close' })
  const view = node.liveQuery(id).subscribe({
    next: (order) => raw.write(`data: ${JSON.stringify(order ?? null)}\n\n`),
    error: () => raw.destroy(),
    complete: () => raw.end(),
  })
  raw.on('close', () => view.unsubscribe())
})

app.delete<Route>('/orders/:id', async ({ params: { id } }, reply) => {
  await node.apply({ type: 'cancel', id })
  return reply.code(204).send()
})

await app.listen({ port: Number(PORT), host: '127.0.0.1' })
node.onStop(() => app.close())
// Fastify would keep the connection of a request under way open for 72 s.
node.onStop(() => app.server)
