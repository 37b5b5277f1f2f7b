/** One replica of the long run: a web application that sets no size or timeout of its node. */
import { createServer } from 'node:http'
import { writeHeapSnapshot } from 'node:v8'
import { firstValueFrom } from 'rxjs'
import { serveWebSockets } from 'rxraft/client/websocket'
import { coordinate } from 'rxraft/coordination'
import { replica } from 'rxraft/replica'
import { machine } from './machine.ts'
import { liveMemory, watchMemory } from './memory.ts'
import { CLUSTER, FIRING_MS, SCHEDULES, type Effect } from './workload.ts'

export interface Place {
  readonly directory: string
  readonly discover: string
  readonly listen: string
  readonly secret: string
  readonly port: number
}

const { port, ...place } = JSON.parse(process.argv[2]!) as Place
const memory = watchMemory()
const node = await replica({
  machine,
  ...place,
  bootstrap: { until: '2999-01-01' },
  pureQueries: true,
})
// The replica comes back with its directory, so it stays a member.
process.once('SIGTERM', () => void node.stop().finally(() => process.exit()))
process.once('disconnect', () => process.exit())

/** A handler ends only once its report has left this process, so that `kill -9` loses none. */
const report = (effect: Effect) => new Promise<void>((sent) => process.send!(effect, () => sent()))

const mails = coordinate(node).queue<{ write: number }>('mails')
const reports = coordinate(node).queue<{ name: string }>('reports')
mails.work(({ value }) => report({ type: 'job', ...value }), { concurrency: 20 }).subscribe()
reports
  .work(({ value, due }) => report({ type: 'firing', ...value, due: due!.getTime() }))
  .subscribe()
node
  .consume(
    'ledger',
    async ({ command, index }) => {
      if ('write' in command) await report({ type: 'delivery', write: command.write, index })
    },
    { after: 0 },
  )
  .subscribe()

const actions = {
  async schedule() {
    const options = { missed: 'all', maxLosses: 100 } as const
    for (const name of SCHEDULES)
      await reports.setSchedule(name, { every: FIRING_MS }, { name }, options)
  },
  async sample() {
    const { sessions, appliedIndex, snapshotIndex, term } = await firstValueFrom(node.status$)
    const handles = process.getActiveResourcesInfo().length
    const { user, system } = process.cpuUsage()
    const counts = { sessions, entries: appliedIndex, snapshot: snapshotIndex, term, handles }
    return { ...memory(), ...counts, 'cpu s': (user + system) / 1e6 }
  },
  liveMemory,
  role: async () => (await firstValueFrom(node.role$)).role,
  rows: () => node.read({ type: 'all' }),
  heapSnapshot: () => writeHeapSnapshot(`${place.directory}.heapsnapshot`),
}

export type Actions = typeof actions

const server = createServer(({ url }, response) => {
  Promise.resolve(url!.slice(1) as keyof Actions)
    .then((name): unknown => actions[name]())
    .then((result) => response.end(JSON.stringify(result ?? null)))
    .catch((error: unknown) => response.writeHead(503).end(String(error)))
}).listen(port, '127.0.0.1')
node.onStop(() => server.close())

serveWebSockets(node, {
  cluster: CLUSTER,
  server,
  checkRequest: () => undefined,
  allow: {
    query: (query) => 'type' in query && query.type === 'mine',
    command: (command) => 'type' in command && command.type === 'save',
  },
}).subscribe()
