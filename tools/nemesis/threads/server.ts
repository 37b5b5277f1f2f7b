/** One process of the nemesis for `rxraft/thread`. Its parent calls it. This file is also the module of its thread. */
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { isMainThread } from 'node:worker_threads'
import { filter, firstValueFrom } from 'rxjs'
import { CommandFailed, type RequestId } from 'rxraft'
import { sqlite, type SqliteOptions, type SqlRow } from 'rxraft/machine/sqlite'
import { exposeReplica, startThread } from 'rxraft/thread'
import { answerCalls } from '../../rig/calls.ts'
import type { Command } from '../sqlite/server.ts'
import { HANG_TIMEOUT_MS, HANDLED } from './settings.ts'

const [id, directory, addresses] = process.argv.slice(2) as [string, string, string]

async function createMachine() {
  const url = new URL('../sqlite/ledger.js', import.meta.url)
  const ledger = (await import(url.href)) as SqliteOptions<Command, number, string, SqlRow[]>
  return sqlite(join(directory, `${id}.db`), ledger)
}

async function runNode(): Promise<void> {
  const peers = JSON.parse(addresses) as Record<string, string>
  const node = await exposeReplica({
    machine: await createMachine(),
    directory: join(directory, id),
    discover: Object.values(peers),
    bootstrap: { until: '2999-01-01' },
    listen: peers[id],
    voters: Object.keys(peers).length,
    forward: true,
    snapshotEntries: 200,
    snapshotTailBytes: 4096,
    proposeTimeout: 1000,
    log: false,
  })
  // The application cannot report while it is blocked.
  node.role$.pipe(filter(({ role }) => role === 'leader')).subscribe({
    next: () => appendFileSync(join(directory, 'leaders'), id),
    error: () => undefined,
  })
}

async function runApplication(): Promise<void> {
  const node = await startThread<Awaited<ReturnType<typeof createMachine>>>(process.argv[1]!, {
    hangTimeout: HANG_TIMEOUT_MS,
  })
  // Each command that succeeds adds the next row. An error here ends the process, which the parent reports.
  let lastRow: number | undefined
  node.restored$.subscribe(() => {
    lastRow = undefined
    process.send!({ event: 'restored' })
  })
  node.commits$.pipe(filter((commit) => commit.ok)).subscribe(({ result }) => {
    if (lastRow !== undefined && result !== lastRow + 1)
      throw new Error(`commits$ went from row ${lastRow} to ${result} in silence`)
    lastRow = result
  })
  node
    .consume(
      'names',
      ({ command }) => appendFileSync(join(directory, HANDLED), `${command.name}\n`),
      { after: 0 },
    )
    .subscribe()
  void node.ready().then(() => process.send!({ event: 'ready' }))

  answerCalls({
    session: () => node.promises.session(),
    query: (sql: string) => node.read(sql),
    propose: (command: Command, request: RequestId) =>
      firstValueFrom(
        node.propose(command, { request }).pipe(filter((it) => it.type === 'applied')),
      ).then(
        ({ result }) => result,
        (error: unknown) => (error instanceof CommandFailed ? 0 : Promise.reject(error as Error)),
      ),
    block: (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
  })
  process.on('disconnect', () => process.exit())
}

await (isMainThread ? runApplication() : runNode())
