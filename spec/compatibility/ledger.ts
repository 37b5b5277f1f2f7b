// An application that stores every kind of fact, for bundles with releases from 0.7 on.
import { exhaustMap, filter, firstValueFrom, interval } from 'rxjs'
import { combine, defineMachine, partsOf, raft, type RequestId } from 'rxraft'
import { coordinate, coordination, enqueue } from 'rxraft/coordination'
import { file } from 'rxraft/storage/file'

const LONGEST_MS = 1e12

/** A program that imports the rig would be bundled again for each test. */
const eventually = (check: () => boolean | Promise<boolean>) =>
  firstValueFrom(
    interval(5).pipe(
      exhaustMap(async () => check()),
      filter(Boolean),
    ),
  )

const tillOf = (version: number) =>
  defineMachine({
    initial: 0,
    version,
    upgrade: (euros: number) => 100 * euros,
    commands: {
      pay: (sum, { amount }: { amount: number }, context) => {
        if (amount < 0) throw new Error('no refunds')
        enqueue(context, 'receipts', amount)
        return [sum + amount, sum + amount]
      },
    },
    queries: { sum: (sum) => sum },
  })

/** `upgrades` has the version of the cluster that brings each version of the till. */
export function open(directory: string, upgrades: readonly number[] = [1]) {
  const till = tillOf(upgrades.length)
  const machine = combine({ till, ...coordination }, { upgrades: { till: upgrades } })
  // Without `snapshotEntries`, a busy host would cause a snapshot, because applying takes long.
  const node = raft({
    id: 'a',
    machine,
    storage: file(directory, { segmentSize: 1 << 16 }),
    snapshotEntries: 10_000,
    log: false,
    // The clock stands, so that the frozen schedule never fires again.
    now: () => 1.8e12,
  })
  node.status$.subscribe({ error: () => undefined })
  node.connect()
  const own = partsOf(node, machine).till
  const receipts = coordinate(node).queue<number>('receipts')
  const payOnce = (request: RequestId) =>
    node.promises.propose(['till', { type: 'pay', amount: 7 }], { request })
  const pay = (amount: number) => own.apply({ type: 'pay', amount })

  /** Leaves a consumer behind, and returns a request that has its result. */
  async function write(hasSnapshot: boolean): Promise<RequestId> {
    await node.ready()
    const books = own.consume('books', () => undefined, { after: 0, results: true }).subscribe()
    await pay(1)
    const { index } = await payOnce({ session: await node.promises.session(), sequence: 0 })
    await eventually(() => node.consumerStatus().some(({ position }) => position >= index))
    books.unsubscribe()
    await node.promises.upgrade(1)
    await receipts.setSchedule('rare', { every: LONGEST_MS, immediately: true }, 0)
    await eventually(async () => (await receipts.jobs('waiting')).length === 3)
    const request = { session: await node.promises.session(), sequence: 0 }
    await payOnce(request)
    if (hasSnapshot) await node.promises.snapshot()
    await pay(-1).catch(() => undefined)
    await pay(20)
    return request
  }

  async function contents(request: RequestId) {
    await node.ready()
    const stored = {
      sum: await own.read({ type: 'sum' }),
      version: (await firstValueFrom(node.status$)).machineVersion,
      jobs: await receipts.jobs('waiting'),
      schedule: await receipts.getSchedule('rare'),
      repeated: await payOnce(request),
    }
    const booked: unknown[] = []
    own
      .consume('books', ({ result }) => void booked.push(result), { after: 0, results: true })
      .subscribe()
    await eventually(() => booked.includes(stored.sum))
    return { ...stored, booked }
  }

  return { write, contents, ready: () => node.ready(), stop: () => node.stop({ snapshot: false }) }
}
