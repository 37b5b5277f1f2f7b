// A server with a worker, which leaks or hangs when it is told to, and whose job `bad` ends its process. It is also the module of its own thread.
import { setTimeout as pause } from 'node:timers/promises'
import { isMainThread } from 'node:worker_threads'
import { filter, firstValueFrom } from 'rxjs'
import { combine, defineMachine } from 'rxraft'
import { coordinate, coordination, type WorkOptions } from 'rxraft/coordination'
import { replica } from 'rxraft/replica'
import { exposeReplica, startThread } from 'rxraft/thread'

const cache: unknown[] = []
const addMegabyte = () => cache.push(new Array(2 ** 17).fill(1))

/** A heap of 64 MiB is full from 48 on. */
async function leak(): Promise<boolean> {
  for (gc!(); process.memoryUsage().heapUsed < 50 * 2 ** 20; gc!()) {
    addMegabyte()
    await pause(0)
  }
  return true
}

const hang = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)

const ENDINGS = {
  'an error in a timer': () =>
    setTimeout(() => {
      throw new Error('a bug')
    }, 20),
  'an unhandled rejection': () => void Promise.reject(new Error('a bug')),
  'process.exit': () => process.exit(1),
  'a signal': () => process.kill(process.pid, 'SIGKILL'),
  'a full heap': () => {
    for (;;) addMegabyte()
  },
}

export interface Settings {
  readonly options: { readonly directory: string }
  readonly inThread: boolean
  readonly ending: keyof typeof ENDINGS
  readonly work: WorkOptions
}

const { options: own, inThread, ending, work } = JSON.parse(process.argv[2]!) as Settings
/** Without a command that it could refuse, a server counts as full only at 97 %. */
const shop = defineMachine({
  initial: 0,
  commands: { add: { grows: true, apply: (count) => [count + 1, count] } },
})
const machine = combine({ shop, ...coordination })
const options = { ...own, machine, file: { unsafeNoFsync: true } } as const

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
    leak,
    hang: () => Boolean(setImmediate(hang)),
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
