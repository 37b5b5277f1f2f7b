/** One pod: HTTP, SQLite, long jobs and an outbox. It prints each effect outside the cluster as a line. */
import { createServer, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { firstValueFrom } from 'rxjs'
import { combine, messageOf, type Notice } from 'rxraft'
import { defaultLog } from 'rxraft/internal'
import { admin } from 'rxraft/admin'
import { coordinate, coordination, enqueue } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { replica, type ReplicaOptions } from 'rxraft/replica'

export interface Settings extends Omit<
  ReplicaOptions<never, never, never>,
  'machine' | 'codec' | 'beforeStart'
> {
  readonly host: string
  readonly port: number
  readonly adminPort: number
}

/** An export takes `ms` at its first attempt. */
export interface Command {
  readonly type: 'order' | 'export' | 'exported'
  readonly id: number
  readonly ms?: number
}

const { host, port, adminPort, ...options } = JSON.parse(process.argv[2]!) as Settings

const shop = sqlite(`${options.directory}/shop.db`, {
  migrations: ['create table event (type text not null, id integer not null)'],
  apply(db, command: Command, context) {
    db.run('insert into event values (?, ?)', command.type, command.id)
    if (command.type === 'export') enqueue(context, 'exports', command)
  },
  query: (db, type: string) => db.all('select id from event where type = ? order by id', type),
})
const machine = combine({ shop, ...coordination }, { main: 'shop' })
const warn = defaultLog(host)
// The disk of a pod goes with it, so its vote must not stay there.
const log = (notice: Notice) =>
  warn(notice.code === 'left-as-voter' ? { ...notice, level: 'warn' } : notice)
const node = await replica({ log, ...options, machine, handleSignals: true })

coordinate(node)
  .queue<Command>('exports')
  .work(
    async ({ value: { id, ms }, attempt, signal }) => {
      console.log('started', id)
      await sleep(attempt === 1 ? ms : 0, undefined, { signal })
      await node.apply({ type: 'exported', id })
      console.log('exported', id)
    },
    { concurrency: 2 },
  )
  .subscribe()

node
  .consume(
    'mailer',
    async ({ command }) => {
      if (command.type !== 'order') return
      await sleep(20)
      console.log('mailed', command.id)
    },
    { after: 0 },
  )
  .subscribe()

const respond = async (request: IncomingMessage): Promise<unknown> =>
  request.method === 'GET'
    ? firstValueFrom(node.query(request.url!.slice(1)))
    : node.apply(JSON.parse(await text(request)) as Command)

// Longer than a load balancer keeps a connection, which could otherwise reuse one that is being closed.
const server = createServer({ keepAliveTimeout: 600_000 }, (request, response) => {
  respond(request).then(
    (result) => response.end(JSON.stringify(result ?? null)),
    (error: unknown) => response.writeHead(503).end(messageOf(error)),
  )
}).listen(port, host)
node.onStop(() => server.close())

await admin(node).listen(adminPort, host)
