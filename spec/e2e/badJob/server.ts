// A server with a worker, whose job `bad` ends its process. It is also the module of its own thread.
import { isMainThread } from 'node:worker_threads'
import { filter, firstValueFrom } from 'rxjs'
import { combine } from 'rxraft'
import { coordinate, coordination, type WorkOptions } from 'rxraft/coordination'
import { replica } from 'rxraft/replica'
import { exposeReplica, startThread } from 'rxraft/thread'

const ENDINGS = {
  'an error in a timer': () =>
    setTimeout(() => {
      throw new Error('a bug')
    }, 20),
  'an unhandled rejection': () => void Promise.reject(new Error('a bug')),
  'process.exit': () => process.exit(1),
  'a signal': () => process.kill(process.pid, 'SIGKILL'),
}

export interface Settings {
  readonly options: { readonly directory: string }
  readonly inThread: boolean
  readonly ending: keyof typeof ENDINGS
  readonly work: WorkOptions
}

const { options: own, inThread, ending, work } = JSON.parse(process.argv[2]!) as Settings
const machine = combine(coordination)
const options = { ...own, machine, log: false, file: { unsafeNoFsync: true } } as const

async function serve(): Promise<void> {
  const node = inThread
    ? await startThread<typeof machine>(process.argv[1]!)
    : await replica(options)
  const queue = coordinate(node).queue<string, string>('jobs')
  const handle = ({ value }: { value: string }) =>
    value === 'bad'
      ? (ENDINGS[ending](), new Promise<string>(() => undefined))
      : Promise.resolve(value)
  const orders = {
    role: async () => (await firstValueFrom(node.role$)).role,
    work: () => !queue.work(handle, work).subscribe().closed,
    bad: () => queue.add('bad'),
    good: async () => queue.result(await queue.add('good')),
    waiting: async () => (await queue.counts()).waiting,
  }
  process.on('message', (order: keyof typeof orders) => {
    void Promise.resolve(orders[order]()).then((result) => process.send!(result))
  })
  await firstValueFrom(
    node.members$.pipe(filter((it) => it.voters.length === 3 && !it.outgoing.length)),
  )
  await node.ready()
  process.send!('ready')
}

await (isMainThread ? serve() : exposeReplica(options))
