/** An application with its node in a worker thread, which it calls as docs/guide/threads.md shows. */
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { raft } from 'rxraft'
import { fail } from '../../harness/load.ts'
import { runWorker, type RunningSubject, type WorkerConfig } from '../../harness/worker.ts'
import { leads, serverOptionsOf } from '../../node.ts'
import { actionsOf, type Store } from './actions.ts'
import { machine } from './machine.ts'
import { placeOf, settingsOf } from './settings.ts'

interface Call {
  readonly id: number
  readonly method: 'leads' | 'watch' | 'apply' | 'read' | 'snapshot'
  readonly argument: never
}

interface Reply {
  readonly id: number
  readonly result: unknown
}

function serveCalls(config: WorkerConfig): void {
  const node = raft({ ...serverOptionsOf(config), machine, strict: false })
  node.status$.subscribe({ error: fail })
  node.connect()
  const methods: Record<Call['method'], (argument: never) => Promise<unknown>> = {
    leads: () => node.ready().then(() => leads(node)),
    watch: () => Promise.resolve(void node.commits$.subscribe()),
    apply: (command) => node.apply(command),
    read: (query) => node.read(query),
    snapshot: () => node.promises.snapshot(),
  }
  parentPort!.on('message', ({ id, method, argument }: Call) => {
    methods[method](argument).then((result) => parentPort!.postMessage({ id, result }), fail)
  })
}

async function startThread(config: WorkerConfig): Promise<RunningSubject> {
  const thread = new Worker(process.argv[1]!, { workerData: config })
  thread.on('exit', (code) => fail(new Error(`the node's thread exited with ${code}`)))
  const waiting = new Map<number, (reply: Reply) => void>()
  let nextId = 0
  thread.on('message', (reply: Reply) => waiting.get(reply.id)!(reply))
  async function call(method: Call['method'], argument?: unknown): Promise<unknown> {
    const id = nextId++
    thread.postMessage({ id, method, argument })
    const { result } = await new Promise<Reply>((resolve) => waiting.set(id, resolve))
    waiting.delete(id)
    return result
  }
  const store: Store = {
    write: (key, value) => call('apply', { type: 'put', key, value }),
    writeAll: (rows) => call('apply', { type: 'putAll', rows }),
    read: (key) => call('read', { type: 'get', key }),
    watch: () => call('watch'),
  }
  const actions = {
    ...actionsOf(store, settingsOf(config).rows, placeOf(config)),
    leads: () => call('leads'),
    snapshot: () => call('snapshot'),
  }
  return { leads: (await call('leads')) === true, actions }
}

if (isMainThread) runWorker(startThread)
else serveCalls(workerData as WorkerConfig)
