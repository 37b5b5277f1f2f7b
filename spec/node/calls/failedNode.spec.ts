import { config, lastValueFrom, mergeWith, Subject, timer } from 'rxjs'
import { defineMachine, raft, StorageError, type Storage } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { expect, it, onTestFinished } from 'vitest'

const machine = defineMachine({
  initial: 0,
  commands: { add: (sum) => [sum + 1, sum + 1] },
  queries: { sum: (sum) => sum },
})

const [add, sum] = [{ type: 'add' }, { type: 'sum' }] as const

async function failedNode() {
  const fault$ = new Subject<never>()
  const storage: Storage = (request$) => memory()(request$).pipe(mergeWith(fault$))
  const node = raft({
    id: 'a',
    machine,
    storage,
    log: false,
    electionTimeout: [3, 6],
    heartbeat: 1,
  })
  node.role$.subscribe({ error: () => undefined })
  node.connect()
  await node.apply(add)
  fault$.error(new StorageError('the disk is gone'))
  return node
}

type Node = Awaited<ReturnType<typeof failedNode>>

it.each(
  Object.entries<(node: Node) => Promise<unknown>>({
    apply: (node) => node.apply(add),
    'apply of an unknown command': (node) => node.apply({ type: 'other' } as never),
    propose: (node) => node.promises.propose(add),
    submit: (node) => new Promise((applied, failed) => node.submit(add, { applied, failed })),
    read: (node) => node.read(sum),
    'a stale read': (node) => node.read(sum, { consistency: 'stale' }),
    readIndex: (node) => node.promises.readIndex(),
    ready: (node) => node.ready(),
    session: (node) => node.promises.session(),
    snapshot: (node) => node.promises.snapshot(),
    change: (node) => node.promises.change({ learners: ['b'] }),
    transfer: (node) => node.promises.transfer(),
    upgrade: (node) => node.promises.upgrade(),
    seal: (node) => node.promises.seal(3),
    verify: (node) => node.promises.verify(),
    repair: (node) => node.promises.repair({ from: 'b' }),
    resumeConsumer: (node) => node.promises.resumeConsumer('mail'),
    forgetConsumer: (node) => node.promises.forgetConsumer('mail'),
    select: (node) => lastValueFrom(node.select((state) => state)),
    liveQuery: (node) => lastValueFrom(node.liveQuery(sum)),
    consume: (node) => lastValueFrom(node.consume('mail', () => undefined, { after: 0 })),
  }),
)('%s on a failed node rejects, and does not end the process', async (_, call) => {
  const node = await failedNode()
  const { onUnhandledError } = config
  onTestFinished(() => void (config.onUnhandledError = onUnhandledError))
  const unhandled = new Promise((resolve) => (config.onUnhandledError = resolve))
  // RxJS reports an unhandled error from a timer.
  const rejected = call(node).then(
    () => 'resolved',
    () => lastValueFrom(timer(1)).then(() => 'rejected'),
  )
  expect(await Promise.race([rejected, unhandled])).toBe('rejected')
})
