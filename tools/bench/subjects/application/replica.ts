/** An application with `replica()`, or with the same replica behind `rxraft/thread`. This file is also the module of that thread. */
import { join } from 'node:path'
import { isMainThread, workerData } from 'node:worker_threads'
import { filter, firstValueFrom } from 'rxjs'
import { exposeReplica, startThread, type ThreadOf } from 'rxraft/thread'
import { fail } from '../../harness/load.ts'
import { runWorker, type RunningSubject, type WorkerConfig } from '../../harness/worker.ts'
import { actionsOf, type Store } from './actions.ts'
import { machine } from './machine.ts'
import { placeOf, settingsOf } from './settings.ts'

function optionsOf(config: WorkerConfig) {
  const { callTimeout = 5_000 } = settingsOf(config)
  const discover = config.members.map(({ port }) => `127.0.0.1:${port}`)
  return {
    machine,
    directory: join(config.directory, config.id),
    discover,
    listen: discover[placeOf(config)]!,
    bootstrap: { until: '2999-01-01' },
    // A short stall of this machine must not cause an election.
    electionTimeout: [1_000, 2_000] as const,
    proposeTimeout: callTimeout,
    queryTimeout: callTimeout,
    strict: false,
  }
}

async function start(config: WorkerConfig): Promise<RunningSubject> {
  const { rows, inThread } = settingsOf(config)
  const node: ThreadOf<typeof machine> = await (inThread === true
    ? startThread<typeof machine>(process.argv[1]!, { workerData: config })
    : (await import('rxraft/replica')).replica(optionsOf(config)))
  node.role$.subscribe({ error: fail })
  await node.ready()
  const store: Store = {
    write: (key, value) => node.apply({ type: 'put', key, value }),
    writeAll: (all) => node.apply({ type: 'putAll', rows: all }),
    read: (key) => node.read({ type: 'get', key }),
    watch: () => Promise.resolve(node.commits$.subscribe()),
  }
  const leads = async () =>
    (await firstValueFrom(node.leader$.pipe(filter(Boolean)))).id === node.id
  const actions = {
    ...actionsOf(store, rows, placeOf(config)),
    leads,
    snapshot: () => node.promises.snapshot(),
  }
  return { leads: await leads(), actions }
}

if (isMainThread) runWorker(start)
else await exposeReplica(optionsOf(workerData as WorkerConfig))
