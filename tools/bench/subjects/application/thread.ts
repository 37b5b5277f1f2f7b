/** An application with its node in a worker thread, which it calls as docs/guide/threads.md shows. */
import { once } from 'node:events'
import {
  isMainThread,
  MessageChannel,
  parentPort,
  Worker,
  workerData,
  type MessagePort,
} from 'node:worker_threads'
import { raft } from 'rxraft'
import { fail } from '../../harness/load.ts'
import { runWorker, type RunningSubject, type WorkerConfig } from '../../harness/worker.ts'
import { leads, serverOptionsOf } from '../../node.ts'
import { actionsOf, type Store } from './actions.ts'
import { machine } from './machine.ts'
import { placeOf, settingsOf } from './settings.ts'

interface Call {
  readonly method: 'leads' | 'apply' | 'read' | 'snapshot'
  readonly argument: never
  readonly reply: MessagePort
}

function serveCalls(config: WorkerConfig): void {
  const node = raft({ ...serverOptionsOf(config), machine, strict: false })
  node.status$.subscribe({ error: fail })
  node.connect()
  const methods: Record<Call['method'], (argument: never) => Promise<unknown>> = {
    leads: () => node.ready().then(() => leads(node)),
    apply: (command) => node.apply(command),
    read: (query) => node.read(query),
    snapshot: () => node.promises.snapshot(),
  }
  parentPort!.on('message', ({ method, argument, reply }: Call) => {
    methods[method](argument).then((result) => reply.postMessage({ result }), fail)
  })
}

async function startThread(config: WorkerConfig): Promise<RunningSubject> {
  const thread = new Worker(process.argv[1]!, { workerData: config })
  thread.on('exit', (code) => fail(new Error(`the node's thread exited with ${code}`)))
  async function call(method: Call['method'], argument?: unknown): Promise<unknown> {
    const { port1, port2: reply } = new MessageChannel()
    thread.postMessage({ method, argument, reply }, [reply])
    const [{ result }] = (await once(port1, 'message')) as [{ readonly result: unknown }]
    port1.close()
    return result
  }
  const store: Store = {
    write: (key, value) => call('apply', { type: 'put', key, value }),
    writeAll: (rows) => call('apply', { type: 'putAll', rows }),
    read: (key) => call('read', { type: 'get', key }),
  }
  const actions = {
    ...actionsOf(store, settingsOf(config).rows, placeOf(config)),
    snapshot: () => call('snapshot'),
  }
  return { leads: (await call('leads')) === true, actions }
}

if (isMainThread) runWorker(startThread)
else serveCalls(workerData as WorkerConfig)
