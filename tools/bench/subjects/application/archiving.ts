/** An application with its rows in a table, whose archive can be switched on and off. */
import { filter, firstValueFrom, share, Subscription } from 'rxjs'
import { raft } from 'rxraft'
import { archive, backupsIn, folder, openArchive } from 'rxraft/archive'
import { fail } from '../../harness/load.ts'
import { runWorker } from '../../harness/worker.ts'
import { leads, serverOptionsOf } from '../../node.ts'
import { actionsOf, type Store } from './actions.ts'
import { machine } from './machine.ts'
import { placeOf, settingsOf } from './settings.ts'

const SAMPLE_MS = 5

/** Returns the most bytes by which the process grows during the work. */
async function growthDuring(work: () => Promise<unknown>): Promise<number> {
  globalThis.gc!()
  const before = process.memoryUsage.rss()
  let peak = before
  const sampling = setInterval(() => (peak = Math.max(peak, process.memoryUsage.rss())), SAMPLE_MS)
  await work().finally(() => clearInterval(sampling))
  return Math.max(peak, process.memoryUsage.rss()) - before
}

/** Entries a second, without the time for the backup. */
async function replayRate(path: string): Promise<number> {
  const target = folder(path)
  const [base] = await backupsIn(target)
  async function open(index?: number) {
    const begun = performance.now()
    const past = await openArchive(target, { machine, index })
    await past.close()
    return { index: past.index, ms: performance.now() - begun }
  }
  const [first, last] = [await open(base!.index), await open()]
  return (1_000 * (last.index - first.index)) / (last.ms - first.ms)
}

runWorker(async (config) => {
  // A full collection of a large table must not cause an election.
  const electionTimeout = [5_000, 8_000] as const
  const node = raft({ ...serverOptionsOf(config), electionTimeout, machine, strict: false })
  node.status$.subscribe({ error: fail })
  node.connect()
  await node.ready()
  const store: Store = {
    write: (key, value) => node.apply({ type: 'put', key, value }),
    writeAll: (rows) => node.apply({ type: 'putAll', rows }),
    read: (key) => node.read({ type: 'get', key }),
    watch: () => Promise.resolve(node.commits$.subscribe()),
  }
  let running = Subscription.EMPTY
  /** Resolves after the first backup. */
  async function begin(path: string): Promise<void> {
    const stored$ = archive(node, folder(path)).pipe(share())
    running = stored$.subscribe({ error: fail })
    if (await leads(node)) await firstValueFrom(stored$.pipe(filter((it) => it.kind === 'backup')))
  }
  const actions = {
    ...actionsOf(store, settingsOf(config).rows, placeOf(config)),
    beginArchive: (path: unknown) => begin(path as string),
    growthOfArchive: (path: unknown) => growthDuring(() => begin(path as string)),
    endArchive: () => running.unsubscribe(),
    replayRate: (path: unknown) => replayRate(path as string),
  }
  return { leads: await leads(node), actions }
})
